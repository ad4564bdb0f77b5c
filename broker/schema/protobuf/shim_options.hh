/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: the options of a declaration as a tree that does not depend on their spelling.
 * It needs no definition of an option, and neither does Confluent's parser. */

struct option_value {
    string scalar; /* As it is printed. Empty for a message. */
    std::map<string, vector<option_value>> members;
};

/* Java reads the escapes \303\251 as two characters, and prints each as two bytes. This gives all
 * such spellings of a string the same bytes. */
string without_double_encoding(const string &text)
{
    string bytes;
    for (char byte : text) {
        for (; (byte & 0xc0) == 0x80 && !bytes.empty() && (bytes.back() & 0xfe) == 0xc2;
             bytes.pop_back())
            byte = static_cast<char>((bytes.back() & 3) << 6 | (byte & 0x3f));
        bytes += byte;
    }
    return bytes;
}

string in_quotes(const string &text)
{
    bool is_utf8 = pb::internal::IsStructurallyValidUTF8(text);
    return '"' + (is_utf8 ? pb::strings::Utf8SafeCEscape(text) : pb::CEscape(text)) + '"';
}

/* The library's parser takes no sign in front of "inf". */
string real_text(double number)
{
    if (std::signbit(number))
        return std::isinf(number) ? "-1e999" : "-" + real_text(-number);
    return number < 0x1p63 && number == std::floor(number)
               ? std::to_string(static_cast<int64_t>(number))
               : pb::SimpleDtoa(number);
}

class option_reader
{
  public:
    option_reader(const linker &names, bool is_identity) : names(names), is_identity(is_identity)
    {
    }

    /* The members have the names that are printed, with their parentheses. */
    option_value read(const pb::Message &compiled, const option_list &written, const string &where)
    {
        option_value options;
        scope = where;
        add_compiled(compiled, options);
        for (const pb::UninterpretedOption &option : written)
            add_written(option, options);
        if (is_identity)
            sort_maps(options);
        return options;
    }

    string string_text(const string &text) const
    {
        return in_quotes(is_identity ? without_double_encoding(text) : text);
    }

  private:
    using tokenizer = pb::io::Tokenizer;

    const linker &names;
    bool is_identity;
    string scope;
    pb::DynamicMessageFactory factory;

    /* The leading dot stays only where the name would find another extension without it. */
    string extension_text(const string &name) const
    {
        const string full = names.find_extension(name, scope);
        return full.empty() ? name : names.find_extension(full, scope) == full ? full : "." + full;
    }

    static bool takes(tokenizer &tokens, const char *sign)
    {
        if (tokens.current().text != sign)
            return false;
        tokens.Next();
        return true;
    }

    bool read_value(tokenizer &tokens, option_value &value) const
    {
        const tokenizer::Token &token = tokens.current();
        if (takes(tokens, "{"))
            return read_members(tokens, "}", value);
        if (takes(tokens, "<"))
            return read_members(tokens, ">", value);
        if (token.type == tokenizer::TYPE_STRING) {
            for (; token.type == tokenizer::TYPE_STRING; tokens.Next())
                tokenizer::ParseStringAppend(token.text, &value.scalar);
            value.scalar = string_text(value.scalar);
            return true;
        }
        const string sign = takes(tokens, "-") ? "-" : "";
        uint64_t number = 0;
        if (token.type == tokenizer::TYPE_SYMBOL || token.type == tokenizer::TYPE_END)
            return false;
        if (token.type == tokenizer::TYPE_FLOAT || token.text == "inf")
            value.scalar =
                real_text((sign.empty() ? 1 : -1) *
                          (token.text == "inf" ? HUGE_VAL : tokenizer::ParseFloat(token.text)));
        else if (token.type == tokenizer::TYPE_INTEGER &&
                 tokenizer::ParseInteger(token.text, UINT64_MAX, &number))
            value.scalar = sign + std::to_string(number);
        else
            value.scalar = sign + token.text;
        tokens.Next();
        return true;
    }

    /* A field, or in square brackets an extension or the URL of an Any. Empty: none of these. */
    static string read_name(tokenizer &tokens)
    {
        const tokenizer::Token &token = tokens.current();
        bool is_extension = takes(tokens, "[");
        string name = is_extension && takes(tokens, ".") ? "." : "";
        while (token.type == tokenizer::TYPE_IDENTIFIER) {
            name += token.text;
            tokens.Next();
            if (!is_extension || takes(tokens, "]"))
                return is_extension ? "[" + name + "]" : name;
            name += token.text;
            if (!takes(tokens, ".") && !takes(tokens, "/"))
                break;
        }
        return "";
    }

    bool read_members(tokenizer &tokens, const char *end, option_value &message) const
    {
        while (!takes(tokens, end)) {
            const string name = read_name(tokens);
            if (name.empty())
                return false;
            vector<option_value> &values = message.members[name];
            takes(tokens, ":");
            bool is_list = takes(tokens, "[");
            for (bool is_first = true; is_list ? !takes(tokens, "]") : is_first; is_first = false) {
                if (!read_value(tokens, values.emplace_back()))
                    return false;
                takes(tokens, ",");
            }
            if (values.empty())
                message.members.erase(name);
            if (!takes(tokens, ","))
                takes(tokens, ";");
        }
        return true;
    }

    /* Text that is no message stays as it is. The depth is checked here, because in a descriptor a
     * comment can hide brackets from the earlier check. */
    option_value read_aggregate(const string &text) const
    {
        check_tokens(text, tokenizer::CPP_COMMENT_STYLE);
        syntax_errors errors;
        pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
        tokenizer tokens(&input, &errors);
        option_value message;
        tokens.Next();
        if (!read_members(tokens, "", message) || !errors.first.empty())
            return {"{ " + text + " }", {}};
        return message;
    }

    /* Custom options are unknown fields until they are read with the file's own pool. */
    void add_compiled(const pb::Message &compiled, option_value &options)
    {
        std::unique_ptr<pb::Message> known(compiled.New());
        known->CopyFrom(compiled);
        known->GetReflection()->ClearField(
            known.get(), compiled.GetDescriptor()->FindFieldByName("uninterpreted_option"));
        const string bytes = known->SerializeAsString();
        if (bytes.empty())
            return;
        if (const Descriptor *own = names.pool.FindMessageTypeByName(compiled.GetTypeName())) {
            std::unique_ptr<pb::Message> reread(factory.GetPrototype(own)->New());
            if (reread->ParsePartialFromString(bytes))
                known = std::move(reread);
        }
        string text;
        pb::TextFormat::Printer values;
        values.SetSingleLineMode(true);
        values.SetHideUnknownFields(true);
        values.PrintToString(*known, &text);
        option_value message = read_aggregate(text);
        for (auto &[name, list] : message.members)
            options
                .members[name[0] != '['
                             ? name
                             : "(" + extension_text("." + name.substr(1, name.size() - 2)) + ")"] =
                std::move(list);
    }

    option_value value_of(const pb::UninterpretedOption &option) const
    {
        if (option.has_aggregate_value())
            return read_aggregate(option.aggregate_value());
        if (option.has_string_value())
            return {string_text(option.string_value()), {}};
        if (option.has_double_value())
            return {real_text(option.double_value()), {}};
        if (option.has_positive_int_value())
            return {std::to_string(option.positive_int_value()), {}};
        if (option.has_negative_int_value())
            return {"-" + std::to_string(0 - static_cast<uint64_t>(option.negative_int_value())),
                    {}};
        return {option.identifier_value(), {}};
    }

    /* "(a).b = 1" becomes a member of "(a) = {...}", if something defines (a). */
    void add_written(const pb::UninterpretedOption &option, option_value &options) const
    {
        option_value *parent = &options;
        string name;
        bool is_defined = option.name_size() > 1 && option.name(0).is_extension() &&
                          !names.find_extension(option.name(0).name_part(), scope).empty();
        for (const pb::UninterpretedOption::NamePart &part : option.name()) {
            if (is_defined && !name.empty()) {
                vector<option_value> &values = parent->members[name];
                if (values.empty() || !values.back().scalar.empty())
                    values.emplace_back();
                parent = &values.back();
                name.clear();
            }
            const char *brackets = parent == &options ? "()" : "[]";
            name = joined(name, part.is_extension()
                                    ? brackets[0] + extension_text(part.name_part()) + brackets[1]
                                    : part.name_part());
        }
        parent->members[name].push_back(value_of(option));
    }

    /* A descriptor does not keep the order of a map's entries. */
    static void sort_maps(option_value &message)
    {
        for (auto &[name, values] : message.members) {
            bool is_map = true;
            for (option_value &value : values) {
                sort_maps(value);
                is_map &= value.members.count("key") == 1 &&
                          value.members.size() == 1 + value.members.count("value");
            }
            if (is_map)
                std::stable_sort(values.begin(), values.end(), [](const auto &a, const auto &b) {
                    return a.members.at("key")[0].scalar < b.members.at("key")[0].scalar;
                });
        }
    }
};
