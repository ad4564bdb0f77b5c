/* SPDX-License-Identifier: Apache-2.0 */
/* Compares tags for reads, and leaves the conditions of changes to the partition's leader. */
#include "fs/web/preconditions.h"

#include "fs/formats/format.h"
#include "fs/kinds/kinds.h"
#include "fs/web/syntax.h"

#include <errno.h>
#include <stdio.h>

static bool is_key_with_version(const struct open_file *file)
{
    return file != NULL && file->ops == &key_file_ops && !version_is_none(key_file_version(file));
}

static const char *tag_write(struct version version, char ret_tag[KEY_TAG_BYTES])
{
    char text[VERSION_TEXT_BYTES];
    (void)snprintf(ret_tag, KEY_TAG_BYTES, "\"%s\"", version_write(version, text));
    return ret_tag;
}

/* A client may also name a key's version without the topic's id. */
static bool tag_is_listed(const struct open_file *file, struct slice header, const char *tag)
{
    char plain[KEY_TAG_BYTES];
    if (http_header_lists(header, tag) || http_header_lists(header, "*"))
        return true;
    if (!is_key_with_version(file))
        return false;
    struct version version = key_file_version(file);
    version.topic_id = UUID_ZERO;
    return http_header_lists(header, tag_write(version, plain));
}

int precondition_check_read(struct transfer *transfer, const char *tag)
{
    struct slice if_match = transfer_header(transfer, "If-Match");
    struct slice if_none = transfer_header(transfer, "If-None-Match");
    http_response_header(transfer->call->response, "ETag", tag);
    if (if_match.size > 0 && !tag_is_listed(transfer->session.file, if_match, tag))
        return 412;
    /* A proxy that compresses makes the tag weak, and that is enough for this header. */
    (void)prefix_take(&if_none, "W/");
    return tag_is_listed(transfer->session.file, if_none, tag) ? 304 : 200;
}

bool precondition_key_tag(const struct transfer *transfer, char ret_tag[KEY_TAG_BYTES])
{
    if (!is_key_with_version(transfer->session.file))
        return false;
    (void)tag_write(key_file_version(transfer->session.file), ret_tag);
    return true;
}

/* A version is exact even if a proxy has made its tag weak. Its quotes may be left out. */
static bool tag_read(struct slice tag, struct version *ret_version)
{
    (void)prefix_take(&tag, "W/");
    if (tag.size >= 2 && slice_ends_with(tag, "\"") && prefix_take(&tag, "\""))
        tag.size--;
    return version_read(tag, ret_version);
}

/* The place of KEY in TOPIC/.keys/KEY. NULL: the request is no PUT or DELETE of a key. */
static char *key_in_path(struct transfer *transfer)
{
    const struct http_request *http = transfer->call->http;
    char *path = transfer->session.path, *slash = strrchr(path, '/');
    bool is_key = slash != NULL && slash[1] != '\0' && slash[1] != '.' &&
                  slice_ends_with(slice_from(path, (size_t)(slash - path)), "/.keys");
    return is_key && transfer->stored != NULL && http->method != HTTP_METHOD_POST ? slash + 1
                                                                                  : NULL;
}

static void versioned_write(struct transfer *transfer, char *key, struct version version)
{
    static const char directory[] = ".versioned/";
    char text[VERSION_TEXT_BYTES];
    const struct http_request *http = transfer->call->http;
    struct text *input = &transfer->produce.lines;
    if (strlen(transfer->session.path) + strlen(directory) > FILES_PATH_BYTES_MAX) {
        transfer_fail(transfer, 400, "the path is too long");
        return;
    }
    memmove(key + strlen(directory), key, strlen(key) + 1);
    memcpy(key, directory, sizeof directory - 1);
    bool deletes = http->method == HTTP_METHOD_DELETE;
    text_add(input, "%s%s ", deletes ? "delete " : "", version_write(version, text));
    if (!deletes && http->body.size > 0)
        text_add_bytes(input, http->body.data, http->body.size);
    text_add(input, "\n"); /* The file drops one, which must not be the body's. */
    transfer->session.input = slice_from(input->bytes, input->size);
    if (input->failed)
        transfer_lacks_memory(transfer);
    else
        upload_begin(transfer, FILES_OPEN_TO_WRITE);
}

bool precondition_takes_change(struct transfer *transfer)
{
    struct slice if_match = transfer_header(transfer, "If-Match");
    struct slice if_none = transfer_header(transfer, "If-None-Match");
    struct version version = VERSION_NONE;
    bool has_match = !slice_is_null(if_match), has_none = !slice_is_null(if_none);
    char *key = key_in_path(transfer);
    /* A file without an ETag matches no tag, so such an If-None-Match holds. */
    if (!has_match && (!has_none || (strstr(transfer->session.path, ".keys") == NULL &&
                                     !http_header_lists(if_none, "*"))))
        return false;
    if (key == NULL)
        transfer_fail(transfer, http_untagged_status(transfer->call->http) == 412 ? 412 : 400,
                      "only a PUT or a DELETE of TOPIC/.keys/KEY can depend on If-Match or "
                      "If-None-Match; for a partition, post to TOPIC/N@END. Nothing is changed");
    else if (has_match ? has_none || !tag_read(if_match, &version)
                       : !slice_equals_text(if_none, "*"))
        transfer_fail(transfer, 400,
                      "send either If-Match with one ETag of the key, such as \"0:41\", or "
                      "If-None-Match: *; nothing is changed");
    else
        versioned_write(transfer, key, version);
    return true;
}

bool precondition_has_failed(const struct session *session)
{
    if (session->error_number != EEXIST || session->file == NULL)
        return false;
    const struct inode *inode = session->file->inode;
    bool is_transaction =
        session->file->ops->changes_by_reading && inode->parent == session->tree->root;
    /* A copy into `.raw` gets EEXIST without a condition. */
    return is_transaction ||
           (topic_around(inode) != NULL && !format_is_stored(inode->class->format));
}
