/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: reads text and descriptors within limits, and resolves their imports. */

[[noreturn]] void refuse_size(const string &what, int limit)
{
    throw refusal{PROTOBUF_TOO_LARGE, what + "; the limit is " + std::to_string(limit)};
}

struct syntax_errors : pb::io::ErrorCollector {
    string first;
    std::pair<int, int> place;

    void AddError(int line, int column, const string &message) override
    {
        if (!first.empty())
            return;
        place = {line, column};
        first = "line " + std::to_string(line + 1) + ", column " + std::to_string(column + 1) +
                ": " + message;
    }
};

struct build_errors : pb::DescriptorPool::ErrorCollector {
    string first;
    bool only_in_options = true;

    void AddError(const string & /*file*/, const string &element, const pb::Message * /*proto*/,
                  ErrorLocation location, const string &message) override
    {
        only_in_options &= location == OPTION_NAME || location == OPTION_VALUE;
        if (first.empty())
            first = element.substr(0, 120) + ": " + message;
    }
};

/* Refuses text on which the parser would overflow the stack or multiply its input. Returns the line
 * and column of the end. */
std::pair<int, int> check_tokens(const string &text, pb::io::Tokenizer::CommentStyle comments)
{
    enum { SHARED_OPTIONS_MAX = 16 };
    syntax_errors left_to_the_parser;
    pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&input, &left_to_the_parser);
    tokens.set_comment_style(comments);
    int braces = 0;
    int angles = 0;
    int squares = 0;
    int dots = 0;
    int ranges = 0;
    for (int count = 1; tokens.Next(); count++) {
        if (count > PROTOBUF_TOKENS_MAX)
            refuse_size("the file has too many words and signs", PROTOBUF_TOKENS_MAX);
        const string &word = tokens.current().text;
        char sign = tokens.current().type == pb::io::Tokenizer::TYPE_SYMBOL ? word[0] : ' ';
        braces = std::max(0, braces + (sign == '{') - (sign == '}'));
        angles = std::max(0, angles + (sign == '<') - (sign == '>'));
        squares = std::max(0, squares + (sign == '[') - (sign == ']'));
        dots = strchr("=;,{}", sign) != nullptr ? 0 : dots + (sign == '.');
        if (std::max(braces + angles + squares, dots) > PROTOBUF_BRACKETS_MAX)
            refuse_size("brackets or names nest too deeply", PROTOBUF_BRACKETS_MAX);
        if (tokens.previous().text == "extensions" &&
            tokens.current().type == pb::io::Tokenizer::TYPE_INTEGER)
            ranges++;
        if (sign == '[' && ranges > SHARED_OPTIONS_MAX) /* Each range gets a copy of them. */
            refuse_size("too many extension ranges share their options", SHARED_OPTIONS_MAX);
        ranges = sign == ';' ? 0 : ranges + (ranges > 0 && sign == ',');
    }
    return {tokens.current().line, tokens.current().column};
}

void read_text(const string &text, FileDescriptorProto &proto)
{
    if (text.find('\0') != string::npos || !pb::internal::IsStructurallyValidUTF8(text))
        throw refusal{PROTOBUF_MALFORMED, "the text is not UTF-8, or has a NUL byte"};
    std::pair<int, int> end = check_tokens(text, pb::io::Tokenizer::CPP_COMMENT_STYLE);
    syntax_errors errors;
    pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&input, &errors);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&errors);
    proto.Clear();
    if (parser.Parse(&tokens, &proto) && errors.first.empty()) {
        proto.clear_source_code_info();
        if (proto.ByteSizeLong() == 0)
            throw refusal{PROTOBUF_MALFORMED, "the schema is empty", true};
        return;
    }
    if (errors.first.find("top-level statement") != string::npos &&
        text.find("edition") != string::npos)
        errors.first += " Editions are not supported: write syntax = \"proto3\" or \"proto2\".";
    throw refusal{PROTOBUF_MALFORMED, errors.first, errors.place >= end};
}

/* False: it is not base64. No .proto text is, since each has a brace or a semicolon. */
bool read_descriptor(const string &text, FileDescriptorProto &proto)
{
    string bytes;
    if (!pb::Base64Unescape(text, &bytes) || bytes.empty() || !proto.ParseFromString(bytes))
        return false;
    proto.clear_source_code_info();
    if (proto.syntax() == "editions")
        throw refusal{PROTOBUF_MALFORMED, "editions are not supported: use proto3 or proto2"};
    return true;
}

/* Some compilers write every field's JSON name into the descriptor, and some only a chosen one. */
void drop_default_json_name(pb::FieldDescriptorProto &field)
{
    string name;
    char before = ' ';
    for (char letter : field.name()) {
        if (letter != '_')
            name += before == '_' ? static_cast<char>(toupper(letter & 0x7f)) : letter;
        before = letter;
    }
    if (field.json_name() == name)
        field.clear_json_name();
}

/* A descriptor can hold an option that is still text, which the library then parses. */
void check_option(const pb::UninterpretedOption &option)
{
    if (option.name_size() > PROTOBUF_BRACKETS_MAX)
        refuse_size("brackets or names nest too deeply", PROTOBUF_BRACKETS_MAX);
    if (option.has_aggregate_value())
        check_tokens(option.aggregate_value(), pb::io::Tokenizer::SH_COMMENT_STYLE);
}

/* Checks the limits on names and lists in `part` and below it. Returns the number of declarations
 * there. */
int prepare(pb::Message &part, size_t name_size, bool drops_options)
{
    const pb::Reflection &access = *part.GetReflection();
    if (part.GetDescriptor() == pb::FieldDescriptorProto::descriptor())
        drop_default_json_name(static_cast<pb::FieldDescriptorProto &>(part));
    int declarations = 1;
    vector<const FieldDescriptor *> members;
    access.ListFields(part, &members);
    for (const FieldDescriptor *member : members) {
        const string &key = member->name();
        bool is_option = key == "uninterpreted_option";
        bool is_name = key == "name" && part.GetDescriptor() != FileDescriptorProto::descriptor();
        if ((is_name || key == "package") && member->type() == FieldDescriptor::TYPE_STRING)
            name_size += access.GetString(part, member).size() + (name_size > 0);
        if (name_size > PROTOBUF_NAME_BYTES_MAX)
            refuse_size("a full name has too many bytes", PROTOBUF_NAME_BYTES_MAX);
        int count = member->is_repeated() ? access.FieldSize(part, member) : 1;
        if (count > PROTOBUF_LIST_MAX && (is_option || pb::HasSuffixString(key, "_range") ||
                                          pb::HasSuffixString(key, "dependency")))
            refuse_size("too many imports, ranges or options in one place", PROTOBUF_LIST_MAX);
        for (int i = 0; is_option && i < count; i++)
            check_option(static_cast<const pb::UninterpretedOption &>(
                access.GetRepeatedMessage(part, member, i)));
        if (is_option && drops_options) {
            for (int i = count - 1; i >= 0; i--) {
                const auto &option = static_cast<const pb::UninterpretedOption &>(
                    access.GetRepeatedMessage(part, member, i));
                const string name = option.name_size() > 0 ? option.name(0).name_part() : "";
                if (name == "map_entry" || name == "packed" || name == "allow_alias")
                    continue;
                access.SwapElements(&part, member, i, access.FieldSize(part, member) - 1);
                access.RemoveLast(&part, member);
            }
        }
        for (int i = 0; i < count && !is_option && member->message_type() != nullptr; i++)
            declarations +=
                prepare(member->is_repeated() ? *access.MutableRepeatedMessage(&part, member, i)
                                              : *access.MutableMessage(&part, member),
                        name_size, drops_options);
    }
    return declarations;
}

int count_linked(const pb::RepeatedPtrField<pb::DescriptorProto> &messages)
{
    int count = 0;
    for (const pb::DescriptorProto &message : messages)
        count += count_linked(message.nested_type()) +
                 std::any_of(message.field().begin(), message.field().end(),
                             [](const auto &field) { return field.has_type_name(); });
    return count;
}

/* The library lets a descriptor's group have any type, and would print a circle of them without
 * end. It also checks the shape of a map's entry only where that is no group. */
void check_group(const FieldDescriptor &field, const Descriptor *scope)
{
    if (field.type() != FieldDescriptor::TYPE_GROUP)
        return;
    const Descriptor &type = *field.message_type();
    string name = type.name();
    pb::LowerString(&name);
    if (type.file() != field.file() || type.containing_type() != scope || name != field.name() ||
        type.options().map_entry())
        throw refusal{PROTOBUF_MALFORMED,
                      field.full_name().substr(0, 120) +
                          ": a group is declared by its field, and is no entry of a map"};
}

void check_groups(const Descriptor &message)
{
    for (int i = 0; i < message.field_count(); i++)
        check_group(*message.field(i), &message);
    for (int i = 0; i < message.extension_count(); i++)
        check_group(*message.extension(i), &message);
    for (int i = 0; i < message.nested_type_count(); i++)
        check_groups(*message.nested_type(i));
}

class loader
{
  public:
    vector<const FileDescriptor *> all;
    string root_flaw;

    explicit loader(const protobuf_job &job)
    {
        for (uint32_t i = 0; i < job.reference_count; i++)
            sources[string(job.references[i].name, job.references[i].name_size)] =
                &job.references[i];
    }

    const FileDescriptor *build_root(FileDescriptorProto &proto)
    {
        proto.set_name("default"); /* As other registries call it. */
        while (sources.count(proto.name()) > 0)
            proto.set_name(proto.name() + "_");
        load_imports(proto);
        return build(proto, root_flaw);
    }

  private:
    pb::DescriptorPool pool;
    std::map<string, const protobuf_source *> sources;
    std::set<string> loading;
    int declarations = 0;
    int linked_messages = 0;

    /* Other registries do not resolve options. A file is therefore still readable if only its
     * options are wrong, without those that do not change its records. */
    const FileDescriptor *build(FileDescriptorProto &proto, string &flaw)
    {
        build_errors errors;
        declarations += prepare(proto, 0, false);
        if (declarations > PROTOBUF_DECLARATIONS_MAX)
            refuse_size("the file and its imports have too many declarations",
                        PROTOBUF_DECLARATIONS_MAX);
        linked_messages += count_linked(proto.message_type());
        if (linked_messages > PROTOBUF_LINKED_MESSAGES_MAX)
            refuse_size("too many messages of the file and its imports use other types",
                        PROTOBUF_LINKED_MESSAGES_MAX);
        const FileDescriptor *file = pool.BuildFileCollectingErrors(proto, &errors);
        if (file == nullptr && errors.only_in_options) {
            flaw = errors.first;
            prepare(proto, 0, true);
            file = pool.BuildFileCollectingErrors(proto, &errors);
        }
        if (file == nullptr)
            throw refusal{PROTOBUF_MALFORMED, errors.first};
        for (int i = 0; i < file->extension_count(); i++)
            check_group(*file->extension(i), nullptr);
        for (int i = 0; i < file->message_type_count(); i++)
            check_groups(*file->message_type(i));
        all.push_back(file);
        return file;
    }

    /* The well-known types are always our own copies, because the codec relies on their fields. */
    void read_import(const string &name, FileDescriptorProto &proto)
    {
        auto source = sources.find(name);
        const char *builtin = protobuf_builtin(name.c_str());
        if (name == FileDescriptorProto::descriptor()->file()->name()) {
            FileDescriptorProto::descriptor()->file()->CopyTo(&proto);
        } else if (source != sources.end() && !is_well_known(name)) {
            const string text(source->second->text, source->second->size);
            if (!read_descriptor(text, proto))
                read_text(text, proto);
        } else if (builtin != nullptr) {
            read_text(builtin, proto);
        } else {
            throw refusal{PROTOBUF_MALFORMED, "no reference has this name; add one"};
        }
        proto.set_name(name);
    }

    void load_imports(const FileDescriptorProto &importer)
    {
        for (const string &name : importer.dependency()) {
            if (pool.FindFileByName(name) != nullptr)
                continue;
            const string label = "import \"" + name.substr(0, 120) + "\": ";
            if (!loading.insert(name).second)
                throw refusal{PROTOBUF_MALFORMED, label + "the file imports itself"};
            if (loading.size() > PROTOBUF_IMPORT_DEPTH_MAX)
                refuse_size(label + "imports nest too deeply", PROTOBUF_IMPORT_DEPTH_MAX);
            FileDescriptorProto proto;
            string flaw;
            try {
                read_import(name, proto);
                load_imports(proto);
                build(proto, flaw);
            } catch (const refusal &inner) {
                bool is_named = pb::HasPrefixString(inner.reason, "import \"");
                throw refusal{inner.outcome, is_named ? inner.reason : label + inner.reason};
            }
            loading.erase(name);
        }
    }
};
