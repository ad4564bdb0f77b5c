/* SPDX-License-Identifier: Apache-2.0 */
/* The only user of libprotobuf. It reads a file and its imports, and copies the result into the
 * structs of descriptor.h. No object of the library and no exception outlives the call. The parts
 * are one translation unit because the library's headers take most of the time to compile. */
#include "schema/protobuf/descriptor.h"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <map>
#include <mutex>
#include <set>
#include <utility>

namespace
{

namespace pb = google::protobuf;
using pb::Descriptor;
using pb::DescriptorProto;
using pb::FieldDescriptor;
using pb::FieldDescriptorProto;
using pb::FileDescriptor;
using pb::FileDescriptorProto;
using std::string;
using std::vector;

struct refusal {
    protobuf_outcome outcome;
    string reason;
    bool is_cut_off = false;
};

bool is_well_known(const string &file_name)
{
    return file_name.rfind("google/protobuf/", 0) == 0 && protobuf_builtin(file_name.c_str());
}

/* Each part uses those above it. */
#include "schema/protobuf/shim_parts.hh"
#include "schema/protobuf/shim_read.hh"

#include "schema/protobuf/shim_link.hh"
#include "schema/protobuf/shim_load.hh"
#include "schema/protobuf/shim_options.hh"
#include "schema/protobuf/shim_print.hh"

#include "schema/protobuf/shim_flatten.hh"

/* The normal form has more brackets and signs than its text may have had. */
bool is_within_limits(const string &text)
{
    try {
        check_tokens(text, pb::io::Tokenizer::CPP_COMMENT_STYLE);
        return true;
    } catch (const refusal &) {
        return false;
    }
}

void compile(protobuf_job &job, protobuf_file &result)
{
    string text(job.source.text, job.source.size);
    FileDescriptorProto proto;
    /* A descriptor is stored as text, so the text alone decides what the schema means. */
    bool is_descriptor = read_descriptor(text, proto);
    if (is_descriptor) {
        loader files(job);
        files.build_root(proto, false);
        text = printer(files.names, proto, FORM_OF_DESCRIPTOR, FOLDS_NONE).out;
    }
    read_text(text, proto);
    loader files(job);
    const FileDescriptor &file = *files.build_root(proto, true);
    flattener flat(job, files.names);
    flat.flatten(file, files.all, result);
    result.normal = result.stored = flat.copy(text);
    result.identity = flat.copy(printer(files.names, proto, FORM_IDENTITY, FOLDS_LAST).out);
    /* Java leaves the maps out of its indexes when it normalizes. Senders of descriptors do not. */
    const printer normal(files.names, proto, FORM_NORMAL, is_descriptor ? FOLDS_LAST : FOLDS_ALL);
    if (files.root_flaw.empty() && is_within_limits(normal.out))
        result.normal = flat.copy(normal.out);
    result.normal_moves_messages = normal.has_moved_messages;
    if (!files.root_flaw.empty())
        result.flaw = flat.copy(files.root_flaw);
    const string serialized = files.names.serialize(file);
    result.serialized = flat.copy(serialized);
    result.serialized_size = serialized.size();
}

} // namespace

protobuf_outcome protobuf_compile(protobuf_job *job, protobuf_file *ret_file)
{
#ifdef SHIM_ONE_AT_A_TIME
    /* The thread sanitizer cannot see how the library guards its own static variables. */
    static std::mutex turn;
    const std::lock_guard<std::mutex> held(turn);
#endif
    [[maybe_unused]] static pb::LogHandler *const silenced = pb::SetLogHandler(nullptr);
    try {
        compile(*job, *ret_file);
        return PROTOBUF_COMPILED;
    } catch (const refusal &refused) {
        (void)snprintf(job->reason, sizeof job->reason, "%s", refused.reason.c_str());
        job->is_cut_off = refused.is_cut_off;
        return refused.outcome;
    } catch (const std::bad_alloc &) {
        return PROTOBUF_NO_MEMORY;
    } catch (const std::exception &failure) { /* A check inside the library has failed. */
        (void)snprintf(job->reason, sizeof job->reason, "libprotobuf: %s", failure.what());
        return PROTOBUF_MALFORMED;
    }
}
