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
#include <cstdio>
#include <map>
#include <mutex>
#include <set>

namespace
{

namespace pb = google::protobuf;
using pb::Descriptor;
using pb::FieldDescriptor;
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

#include "schema/protobuf/shim_flatten.hh"
#include "schema/protobuf/shim_load.hh"
#include "schema/protobuf/shim_print.hh"

void compile(protobuf_job &job, protobuf_file &result)
{
    string text(job.source.text, job.source.size);
    FileDescriptorProto proto;
    /* A descriptor is stored as text, so the text alone decides what the schema means. */
    if (read_descriptor(text, proto))
        text = printer(*loader(job).build_root(proto), false).text();
    read_text(text, proto);
    loader files(job);
    const FileDescriptor &file = *files.build_root(proto);
    flattener flat(job);
    flat.flatten(file, files.all, result);
    result.stored = flat.copy(text);
    result.identity = result.normal = result.stored;
    if (files.root_flaw.empty()) {
        result.identity = flat.copy(printer(file, false).text());
        result.normal = flat.copy(printer(file, true).text());
    } else {
        result.flaw = flat.copy(files.root_flaw);
    }
    proto.Clear();
    file.CopyTo(&proto);
    string serialized = proto.SerializeAsString();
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
