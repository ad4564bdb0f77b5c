/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: loads a file and its imports into one linker. */

const char meta_file[] = "confluent/meta.proto";
const char descriptor_file[] = "google/protobuf/descriptor.proto";

/* The library's descriptor.proto, with the standard options that are newer than the library. */
void read_standard_options(FileDescriptorProto &proto)
{
    FileDescriptorProto newer;
    read_text(protobuf_newer_options, newer);
    FileDescriptorProto::descriptor()->file()->CopyTo(&proto);
    for (DescriptorProto &message : *proto.mutable_message_type()) {
        for (const DescriptorProto &more : newer.message_type()) {
            if (more.name() == message.name())
                message.MergeFrom(more);
        }
    }
}

void drop_repeated_imports(FileDescriptorProto &proto)
{
    std::map<string, int> places;
    pb::RepeatedPtrField<string> imports;
    imports.Swap(proto.mutable_dependency());
    for (const string &name : imports) {
        if (places.emplace(name, proto.dependency_size()).second)
            proto.add_dependency(name);
    }
    for (auto *indexes : {proto.mutable_public_dependency(), proto.mutable_weak_dependency()}) {
        for (int &index : *indexes)
            index = index >= 0 && index < imports.size() ? places[imports[index]] : -1;
    }
}

class loader
{
  public:
    vector<const FileDescriptor *> all;
    string root_flaw;
    linker names;

    explicit loader(const protobuf_job &job)
    {
        for (uint32_t i = 0; i < job.reference_count; i++)
            sources[string(job.references[i].name, job.references[i].name_size)] =
                &job.references[i];
    }

    const FileDescriptor *build_root(FileDescriptorProto &proto, bool is_text)
    {
        proto.set_name("default"); /* As other registries call it. */
        while (sources.count(proto.name()) > 0)
            proto.set_name(proto.name() + "_");
        return build(proto, is_text, root_flaw);
    }

  private:
    std::map<string, const protobuf_source *> sources;
    std::set<string> loading;
    int declarations = 0;
    int linked_messages = 0;

    /* Kafka Connect uses Confluent's options without their import. Returns the file to add. */
    string load_options(FileDescriptorProto &proto)
    {
        enum { META_NUMBER = 1088 };
        bool uses_newer = false;
        bool uses_meta = false;
        const parts_of parts(proto);
        for (const parts_of::option_place &place : parts.options) {
            const auto &unknown =
                place.compiled->GetReflection()->GetUnknownFields(*place.compiled);
            uses_newer |= !unknown.empty();
            for (int i = 0; i < unknown.field_count(); i++)
                uses_meta |= unknown.field(i).number() == META_NUMBER;
            for (const pb::UninterpretedOption &option : *place.written) {
                const string name = option.name().empty() ? "" : option.name(0).name_part();
                uses_newer |= place.compiled->GetDescriptor()->FindFieldByName(name) == nullptr;
                uses_meta |= name.find("confluent.") == (name[0] == '.' ? 1 : 0);
            }
        }
        if (uses_newer && may_imply(descriptor_file, "google.protobuf", "FileOptions", proto))
            load(descriptor_file);
        if (!uses_meta || !may_imply(meta_file, "confluent", "Meta", proto))
            return "";
        load(meta_file);
        return meta_file;
    }

    /* False if the file is imported already, or the user has a copy of it under another name. */
    bool may_imply(const string &file, const string &package, const string &message,
                   const FileDescriptorProto &importer) const
    {
        const Descriptor *known = names.pool.FindMessageTypeByName(joined(package, message));
        return importer.package() != package && loading.count(file) == 0 &&
               (known == nullptr || known->file()->name() == file) &&
               std::count(importer.dependency().begin(), importer.dependency().end(), file) == 0;
    }

    const FileDescriptor *build(FileDescriptorProto &proto, bool is_text, string &flaw)
    {
        declarations += prepare(proto, 0);
        if (declarations > PROTOBUF_DECLARATIONS_MAX)
            refuse_size("the file and its imports have too many declarations",
                        PROTOBUF_DECLARATIONS_MAX);
        linked_messages += count_linked(proto.message_type());
        if (linked_messages > PROTOBUF_LINKED_MESSAGES_MAX)
            refuse_size("too many messages of the file and its imports use other types",
                        PROTOBUF_LINKED_MESSAGES_MAX);
        drop_repeated_imports(proto);
        for (const string &name : proto.dependency())
            load(name);
        const string unnamed_import = load_options(proto);
        all.push_back(names.link(proto, is_text, unnamed_import, flaw));
        return all.back();
    }

    /* The well-known types are always our own copies, because the codec relies on their fields.
     * Returns whether the file was text. */
    bool read_import(const string &name, FileDescriptorProto &proto)
    {
        auto source = sources.find(name);
        const char *builtin = protobuf_builtin(name.c_str());
        if (name == descriptor_file) {
            read_standard_options(proto);
        } else if (source != sources.end() && !is_well_known(name)) {
            const string text(source->second->text, source->second->size);
            if (read_descriptor(text, proto))
                return false;
            read_text(text, proto);
        } else if (builtin != nullptr) {
            read_text(builtin, proto);
        } else {
            throw refusal{PROTOBUF_MALFORMED, "no reference has this name; add one"};
        }
        return true;
    }

    void load(const string &name)
    {
        if (names.pool.FindFileByName(name) != nullptr)
            return;
        const string label = "import \"" + name.substr(0, 120) + "\": ";
        if (!loading.insert(name).second)
            throw refusal{PROTOBUF_MALFORMED, label + "the file imports itself"};
        if (loading.size() > PROTOBUF_IMPORT_DEPTH_MAX)
            refuse_size(label + "imports nest too deeply", PROTOBUF_IMPORT_DEPTH_MAX);
        FileDescriptorProto proto;
        string flaw;
        try {
            bool is_text = read_import(name, proto);
            proto.set_name(name);
            build(proto, is_text, flaw);
        } catch (const refusal &inner) {
            bool is_named = pb::HasPrefixString(inner.reason, "import \"");
            throw refusal{inner.outcome, is_named ? inner.reason : label + inner.reason};
        }
        loading.erase(name);
    }
};
