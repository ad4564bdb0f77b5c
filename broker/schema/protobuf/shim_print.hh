/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: a file as text, with full names and without comments. The order and the layout
 * are those of Confluent's Java client, so a text and the client's reprint of it print alike. */

/* Which spelled-out entries become map<>. Records name messages by position, and map<> has none. */
enum folding { FOLDS_NONE, FOLDS_LAST, FOLDS_ALL };

enum text_form { FORM_OF_DESCRIPTOR, FORM_IDENTITY, FORM_NORMAL };

class printer
{
  public:
    string out;
    bool has_moved_messages = false;

    printer(const linker &names, const FileDescriptorProto &file, text_form form, folding folds)
        : names(names), reader(names, form == FORM_IDENTITY), form(form), folds(folds),
          is_proto3(file.syntax() == "proto3"), scope(file.package())
    {
        if (is_proto3 || form != FORM_NORMAL || file.message_type().empty())
            line(is_proto3 ? "syntax = \"proto3\";" : "syntax = \"proto2\";");
        if (!scope.empty())
            line("package " + scope + ";");
        print_imports(file);
        section();
        print_statements(options_of(file));
        choose_inlined(file.message_type());
        print_types(file.message_type(), file.enum_type());
        print_extensions(file.extension());
        section();
        for (const pb::ServiceDescriptorProto &service : file.service())
            print_service(service);
    }

  private:
    using field_list = vector<const FieldDescriptorProto *>;
    using named_values = vector<std::pair<string, const option_value *>>;

    const linker &names;
    option_reader reader;
    text_form form;
    folding folds;
    bool is_proto3;
    string scope;
    std::map<string, const DescriptorProto *> inlined; /* Maps and groups, by type name. */
    size_t depth = 0;
    bool starts_section = false;

    void add(const string &words)
    {
        if (std::exchange(starts_section, false))
            out.append(depth > 0 && out.back() == '\n' ? 2 * (depth - 1) : 0, ' ') += '\n';
        out.append(!out.empty() && out.back() == '\n' ? 2 * depth : 0, ' ') += words;
        if (out.size() > PROTOBUF_PRINTED_BYTES_MAX)
            refuse_size("with full names the file has too many bytes", PROTOBUF_PRINTED_BYTES_MAX);
    }

    void line(const string &words)
    {
        add(words + "\n");
    }

    /* The next words get a line break in front. An empty line has the indent of its message. */
    void section()
    {
        starts_section = true;
    }

    void open(const string &head)
    {
        add(head + " {");
        depth++;
        section();
    }

    void close(const char *tail = "}")
    {
        starts_section = false;
        depth--;
        line(tail);
    }

    /* The normal form sorts by `key`. The others keep the order. */
    template <typename Part, typename Key>
    vector<const Part *> ordered(const pb::RepeatedPtrField<Part> &list, const Key &key) const
    {
        vector<const Part *> parts(list.pointer_begin(), list.pointer_end());
        if (form == FORM_NORMAL)
            std::stable_sort(parts.begin(), parts.end(),
                             [&](const Part *a, const Part *b) { return key(*a) < key(*b); });
        return parts;
    }

    field_list ordered(const pb::RepeatedPtrField<FieldDescriptorProto> &fields) const
    {
        return ordered(fields, [](const auto &field) { return field.number(); });
    }

    /* ---- options ---- */

    template <typename Part> option_value options_of(const Part &part)
    {
        return part.has_options()
                   ? reader.read(part.options(), part.options().uninterpreted_option(), scope)
                   : option_value{};
    }

    static named_values by_name(const option_value &options)
    {
        std::multimap<string, std::pair<string, const option_value *>> sorted;
        for (const auto &[name, values] : options.members) {
            for (const option_value &value : values)
                sorted.insert(
                    {name[0] == '(' ? name.substr(1, name.find(')') - 1) : name, {name, &value}});
        }
        named_values list;
        for (const auto &item : sorted)
            list.push_back(item.second);
        return list;
    }

    void print_value(const option_value &value)
    {
        if (!value.scalar.empty()) {
            add(value.scalar);
            return;
        }
        size_t left = value.members.size();
        line("{");
        depth++;
        for (const auto &[name, values] : value.members) {
            add(name + ": ");
            named_values list;
            for (const option_value &element : values)
                list.emplace_back("", &element);
            if (list.size() == 1)
                print_value(values[0]);
            else
                print_list(list);
            line(--left > 0 ? "," : "");
        }
        depth--;
        add("}");
    }

    void print_list(const named_values &list)
    {
        bool is_long = list.size() > 1;
        size_t left = list.size();
        add(is_long ? "[\n" : "[");
        depth += is_long;
        for (const auto &[name, value] : list) {
            add(name.empty() ? "" : name + " = ");
            print_value(*value);
            add(--left > 0 ? ",\n" : is_long ? "\n" : "");
        }
        depth -= is_long;
        add("]");
    }

    void print_bracketed(const option_value &options)
    {
        if (options.members.empty())
            return;
        add(" ");
        print_list(by_name(options));
    }

    void print_statements(const option_value &options)
    {
        for (const auto &[name, value] : by_name(options)) {
            add("option " + name + " = ");
            print_value(*value);
            line(";");
        }
    }

    /* ---- declarations ---- */

    /* Java's reprint lacks the weak imports. The import of Confluent's options is implied. */
    void print_imports(const FileDescriptorProto &file)
    {
        std::map<string, string> kinds;
        for (int index : file.public_dependency())
            kinds[file.dependency(index)] = "public ";
        for (int index : file.weak_dependency())
            kinds[file.dependency(index)] = "weak ";
        section();
        for (const string kind : {"", "public ", "weak "}) {
            for (const string *name : ordered(file.dependency(), [](auto &text) { return text; })) {
                bool is_ignored = kind == "weak " || (kind.empty() && *name == meta_file);
                if (kinds[*name] == kind && !(form == FORM_IDENTITY && is_ignored))
                    line("import " + kind + in_quotes(*name) + ";");
            }
        }
    }

    /* Java prints "max" for every number from a field's highest on. */
    string range_text(int first, int64_t last, int64_t max) const
    {
        bool is_max = form == FORM_IDENTITY ? last >= FieldDescriptor::kMaxNumber : last == max;
        return std::to_string(first) +
               (last == first ? "" : " to " + (is_max ? "max" : std::to_string(last)));
    }

    /* `beyond` is the distance from the last number of a range to its end. */
    template <typename Type> void print_reserved(const Type &type, int64_t beyond, int64_t max)
    {
        for (auto *range : ordered(type.reserved_range(), [](auto &it) { return it.start(); }))
            line("reserved " + range_text(range->start(), range->end() - beyond, max) + ";");
        for (const string *name : ordered(type.reserved_name(), [](auto &text) { return text; }))
            line("reserved " + in_quotes(*name) + ";");
    }

    static string type_text(const FieldDescriptorProto &field)
    {
        return field.type_name().empty()
                   ? FieldDescriptor::TypeName(static_cast<FieldDescriptor::Type>(field.type()))
                   : field.type_name();
    }

    static bool is_in_oneof(const FieldDescriptorProto &field)
    {
        return field.has_oneof_index() && !field.proto3_optional();
    }

    string label_text(const FieldDescriptorProto &field) const
    {
        if (field.label() != FieldDescriptorProto::LABEL_OPTIONAL)
            return field.label() == FieldDescriptorProto::LABEL_REPEATED ? "repeated "
                                                                         : "required ";
        return (is_proto3 ? field.proto3_optional() : !is_in_oneof(field)) ? "optional " : "";
    }

    string default_text(const FieldDescriptorProto &field) const
    {
        if (field.type() == FieldDescriptorProto::TYPE_BYTES)
            return reader.string_text(pb::UnescapeCEscapeString(field.default_value()));
        return field.type() == FieldDescriptorProto::TYPE_STRING
                   ? reader.string_text(field.default_value())
                   : field.default_value();
    }

    void print_field(const FieldDescriptorProto &field)
    {
        auto found = inlined.find(field.type_name());
        bool is_group = field.type() == FieldDescriptorProto::TYPE_GROUP;
        if (is_group) {
            add(label_text(field) + "group " + inlined.at(field.type_name())->name());
        } else if (found != inlined.end() && found->second->options().map_entry()) {
            int key = found->second->field(0).number() - 1;
            add("map<" + type_text(found->second->field(key)) + ", " +
                type_text(found->second->field(1 - key)) + "> " + field.name());
        } else {
            add(label_text(field) + type_text(field) + " " + field.name());
        }
        add(" = " + std::to_string(field.number()));
        option_value options = options_of(field);
        if (field.has_default_value())
            options.members["default"] = {{default_text(field), {}}};
        if (field.has_json_name())
            options.members["json_name"] = {{reader.string_text(field.json_name()), {}}};
        print_bracketed(options);
        if (is_group)
            print_message("", *found->second);
        else
            line(";");
    }

    void print_fields(const field_list &fields, bool are_groups)
    {
        section();
        for (const FieldDescriptorProto *field : fields) {
            if ((field->type() == FieldDescriptorProto::TYPE_GROUP) == are_groups)
                print_field(*field);
        }
    }

    void print_members(const DescriptorProto &message)
    {
        field_list plain;
        vector<field_list> members(message.oneof_decl_size());
        vector<int> oneofs; /* In the order of their first members. */
        for (const FieldDescriptorProto *field : ordered(message.field())) {
            field_list &list = is_in_oneof(*field) ? members.at(field->oneof_index()) : plain;
            if (list.empty() && is_in_oneof(*field))
                oneofs.push_back(field->oneof_index());
            list.push_back(field);
        }
        print_fields(plain, false);
        section();
        for (int index : oneofs) {
            open("oneof " + message.oneof_decl(index).name());
            print_statements(options_of(message.oneof_decl(index)));
            print_fields(members[index], false);
            print_fields(members[index], true);
            close();
        }
        print_fields(plain, true);
    }

    void print_extensions(const pb::RepeatedPtrField<FieldDescriptorProto> &extensions)
    {
        std::map<string, field_list> fields;
        for (const FieldDescriptorProto *field : ordered(extensions))
            fields[field->extendee()].push_back(field);
        section();
        for (const FieldDescriptorProto &first : extensions) {
            const field_list list = std::exchange(fields[first.extendee()], {});
            if (list.empty())
                continue;
            open("extend " + first.extendee());
            for (const FieldDescriptorProto *field : list)
                print_field(*field);
            close();
        }
    }

    /* map<> declares an entry that is named after the field, so that name must be free. */
    bool can_fold(const string &entry, std::set<string> &taken) const
    {
        auto found = names.entries.find(entry);
        if (found == names.entries.end() || found->second == nullptr)
            return false;
        const string name =
            joined(scope, camel_case(names.declared_name(found->second->name()), true) + "Entry");
        return name == entry ||
               (names.pool.FindFileContainingSymbol(name) == nullptr && taken.insert(name).second);
    }

    void choose_inlined(const message_list &messages)
    {
        std::set<string> taken;
        bool is_last = true;
        for (auto message = messages.rbegin(); message != messages.rend(); ++message) {
            const string name = joined(scope, message->name());
            bool is_implied = names.implied.count(name) > 0;
            if (is_implied ||
                (folds >= (is_last ? FOLDS_LAST : FOLDS_ALL) && can_fold(name, taken))) {
                inlined["." + name] = &*message;
                has_moved_messages |= !is_implied && !is_last;
            } else {
                is_last = false;
            }
        }
    }

    /* A group has a position in a descriptor but none in a text, so an empty message holds it. */
    void print_types(const message_list &messages,
                     const pb::RepeatedPtrField<pb::EnumDescriptorProto> &enums)
    {
        vector<string> groups;
        section();
        for (const DescriptorProto &message : messages) {
            if (inlined.count("." + joined(scope, message.name())) > 0) {
                if (form == FORM_OF_DESCRIPTOR)
                    groups.push_back(message.name());
                continue;
            }
            for (size_t i = 0; i < groups.size() && !message.options().map_entry(); i++)
                line("message " + groups[i] + "__position {}");
            if (!message.options().map_entry())
                groups.clear();
            print_message("message " + message.name(), message);
        }
        for (const pb::EnumDescriptorProto &type : enums)
            print_enum(type);
    }

    void print_message(const string &head, const DescriptorProto &message)
    {
        const string outer = std::exchange(scope, joined(scope, message.name()));
        const option_value options = options_of(message);
        /* In a message set, "max" has another value. */
        int64_t max = options.members.count("message_set_wire_format") > 0
                          ? INT64_MAX
                          : FieldDescriptor::kMaxNumber;
        choose_inlined(message.nested_type());
        open(head);
        print_reserved(message, 1, max);
        section();
        print_statements(options);
        print_members(message);
        section();
        for (auto *range :
             ordered(message.extension_range(), [](auto &it) { return it.start(); })) {
            add("extensions " + range_text(range->start(), int64_t{range->end()} - 1, max));
            print_bracketed(options_of(*range));
            line(";");
        }
        print_extensions(message.extension());
        print_types(message.nested_type(), message.enum_type());
        close();
        scope = outer;
    }

    void print_enum(const pb::EnumDescriptorProto &type)
    {
        open("enum " + type.name());
        print_reserved(type, 0, INT32_MAX);
        print_statements(options_of(type));
        auto constants =
            ordered(type.value(), [](auto &it) { return std::pair(it.number(), it.name()); });
        if (is_proto3)
            put_zero_first(constants.begin(), constants.end());
        for (const pb::EnumValueDescriptorProto *constant : constants) {
            add(constant->name() + " = " + std::to_string(constant->number()));
            print_bracketed(options_of(*constant));
            line(";");
        }
        close();
    }

    void print_service(const pb::ServiceDescriptorProto &service)
    {
        open("service " + service.name());
        print_statements(options_of(service));
        section();
        for (const pb::MethodDescriptorProto &method : service.method()) {
            const option_value options = options_of(method);
            add("rpc " + method.name() + (method.client_streaming() ? " (stream " : " (") +
                method.input_type() +
                (method.server_streaming() ? ") returns (stream " : ") returns (") +
                method.output_type() + (options.members.empty() ? ");\n" : ")"));
            if (options.members.empty())
                continue;
            open("");
            print_statements(options);
            close("};");
        }
        close();
    }
};
