/* SPDX-License-Identifier: Apache-2.0 */
/* Recognises the misspelt parameters of a read. Pure. */
#ifndef FS_WEB_PARAMETERS_H
#define FS_WEB_PARAMETERS_H

#include "base/slice.h"

/* Returns the parameter that the name nearly is. NULL: the name is right, or like none of them. */
const char *parameter_meant(struct slice name);

#endif
