/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: reads text and descriptors within limits. */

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

void parse_text(const string &text, FileDescriptorProto &proto)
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

/* Confluent's Java client prints the default of a bytes field without quotes. In its layout the
 * value ends a line, and the field begins one. */
string with_quoted_defaults(const string &text)
{
    const string word = "default = ";
    string result;
    bool is_bytes = false;
    for (string line : pb::Split(text, "\n", false)) {
        const string start = line.substr(std::min(line.find_first_not_of(' '), line.size()), 16);
        for (const char *head : {"bytes ", "optional bytes ", "required bytes "})
            is_bytes |= pb::HasPrefixString(start, head);
        size_t at = is_bytes ? line.find(word) : string::npos;
        if (at != string::npos && line[at + word.size()] != '"' && line[at + word.size()] != '\'') {
            size_t tail = pb::HasSuffixString(line, "];") ? 2 : line.back() == ',';
            line.insert(line.size() - tail, "\"").insert(at + word.size(), "\"");
        }
        is_bytes &= !pb::HasSuffixString(line, ";");
        result.append(line) += '\n';
    }
    return result;
}

void read_text(const string &text, FileDescriptorProto &proto)
{
    try {
        parse_text(text, proto);
    } catch (const refusal &refused) {
        size_t end = text.find_first_of("\r\n", text.find("//"));
        if (end != string::npos && text[end] == '\r' && end + 1 < text.size() &&
            text[end + 1] != '\n')
            throw refusal{PROTOBUF_MALFORMED,
                          "line " + std::to_string(1 + std::count(text.data(), &text[end], '\n')) +
                              ": a carriage return alone does not end a comment; use line feeds"};
        if (!pb::HasSuffixString(refused.reason, "Expected string."))
            throw;
        parse_text(with_quoted_defaults(text), proto);
    }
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
    if (field.json_name() == camel_case(field.name(), false))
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
int prepare(pb::Message &part, size_t name_size)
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
        for (int i = 0; i < count && !is_option && member->message_type() != nullptr; i++)
            declarations +=
                prepare(member->is_repeated() ? *access.MutableRepeatedMessage(&part, member, i)
                                              : *access.MutableMessage(&part, member),
                        name_size);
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
