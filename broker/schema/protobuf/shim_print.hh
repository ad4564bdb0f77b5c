/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: a file as text, with full names and without comments. The library's own text
 * moves nested messages in front of maps. That changes their positions, by which records name them.
 */

class printer
{
  public:
    /* `is_sorted`: imports by name; fields and ranges by number. */
    printer(const FileDescriptor &file, bool is_sorted) : pool(*file.pool()), is_sorted(is_sorted)
    {
        line(string("syntax = \"") + FileDescriptor::SyntaxName(file.syntax()) + "\";");
        if (!file.package().empty())
            line("package " + file.package() + ";");
        print_imports(file);
        print_options(file.options());
        scope top;
        for (int i = 0; i < file.message_type_count(); i++)
            top.messages.push_back(file.message_type(i));
        print_scope(file, top, {});
        for (int i = 0; i < file.service_count(); i++)
            lines("\n" + file.service(i)->DebugString());
    }

    const string &text() const
    {
        return out;
    }

  private:
    /* A map or a group declares a message too, and so takes a position. */
    struct scope {
        vector<const Descriptor *> messages;
        std::set<const Descriptor *> implied;
        size_t next = 0;
        size_t declared = 0;
    };

    const pb::DescriptorPool &pool;
    pb::DynamicMessageFactory factory;
    bool is_sorted;
    string out;
    size_t depth = 0;

    void line(const string &words)
    {
        out.append(words.empty() ? 0 : 2 * depth, ' ').append(words) += '\n';
        if (out.size() > PROTOBUF_PRINTED_BYTES_MAX)
            refuse_size("with full names the file has too many bytes", PROTOBUF_PRINTED_BYTES_MAX);
    }

    void lines(const string &block)
    {
        for (size_t at = 0, end; (end = block.find('\n', at)) != string::npos; at = end + 1)
            line(block.substr(at, end - at));
    }

    void print_imports(const FileDescriptor &file)
    {
        std::map<const FileDescriptor *, string> kinds;
        for (int i = 0; i < file.public_dependency_count(); i++)
            kinds[file.public_dependency(i)] = "public ";
        for (int i = 0; i < file.weak_dependency_count(); i++)
            kinds[file.weak_dependency(i)] = "weak ";
        vector<string> imports;
        imports.reserve(file.dependency_count());
        for (int i = 0; i < file.dependency_count(); i++)
            imports.push_back("import " + kinds[file.dependency(i)] + "\"" +
                              pb::CEscape(file.dependency(i)->name()) + "\";");
        if (is_sorted)
            std::sort(imports.begin(), imports.end());
        if (!imports.empty())
            line("");
        for (const string &import : imports)
            line(import);
    }

    /* Custom options are unknown fields until they are read with the file's own pool. */
    void print_options(const pb::Message &compiled)
    {
        const string bytes = compiled.SerializeAsString();
        if (bytes.empty())
            return;
        const Descriptor *own = pool.FindMessageTypeByName(compiled.GetTypeName());
        const std::unique_ptr<pb::Message> reread(own ? factory.GetPrototype(own)->New() : nullptr);
        const pb::Message &options =
            reread && reread->ParsePartialFromString(bytes) ? *reread : compiled;
        vector<const FieldDescriptor *> fields;
        options.GetReflection()->ListFields(options, &fields);
        pb::TextFormat::Printer values;
        values.SetSingleLineMode(true);
        values.SetHideUnknownFields(true);
        for (const FieldDescriptor *field : fields) {
            bool is_list = field->is_repeated();
            int count = is_list ? options.GetReflection()->FieldSize(options, field) : 1;
            for (int i = 0; i < count; i++) {
                string value;
                values.PrintFieldValueToString(options, field, is_list ? i : -1, &value);
                line("option " +
                     (field->is_extension() ? "(." + field->full_name() + ")" : field->name()) +
                     " = " + (field->message_type() ? "{ " + value + "}" : value) + ";");
            }
        }
    }

    void print_ranges(const char *word, vector<std::pair<int, int>> ranges)
    {
        if (is_sorted)
            std::sort(ranges.begin(), ranges.end());
        for (auto [first, end] : ranges)
            line(word + std::to_string(first) +
                 (end - 1 == first ? ";" : " to " + std::to_string(end - 1) + ";"));
    }

    static bool implies_message(const FieldDescriptor &field)
    {
        return field.is_map() || field.type() == FieldDescriptor::TYPE_GROUP;
    }

    /* Prints the messages whose position has come, or with `all` the rest. */
    void print_due(scope &inside, bool all)
    {
        for (; inside.next < inside.messages.size(); inside.next++) {
            if (inside.implied.count(inside.messages[inside.next]) > 0)
                continue;
            if (!all && inside.next > inside.declared)
                return;
            print_message(*inside.messages[inside.next]);
            inside.declared++;
        }
    }

    void print_field(const FieldDescriptor &field, scope &inside)
    {
        if (implies_message(field) && field.real_containing_oneof() == nullptr)
            print_due(inside, false);
        lines(field.DebugString());
        inside.declared += implies_message(field);
    }

    void print_oneof(const pb::OneofDescriptor &oneof, scope &inside)
    {
        vector<const FieldDescriptor *> members = fields_of(oneof, is_sorted);
        if (std::any_of(members.begin(), members.end(),
                        [](const FieldDescriptor *field) { return implies_message(*field); }))
            print_due(inside, false);
        line("oneof " + oneof.name() + " {");
        depth++;
        print_options(oneof.options());
        for (const FieldDescriptor *member : members)
            print_field(*member, inside);
        depth--;
        line("}");
    }

    template <typename Parent>
    void print_scope(const Parent &parent, scope &inside, vector<const FieldDescriptor *> fields)
    {
        for (int i = 0; i < parent.extension_count(); i++)
            fields.push_back(parent.extension(i));
        for (const FieldDescriptor *field : fields) {
            if (implies_message(*field))
                inside.implied.insert(field->message_type());
        }
        std::set<const pb::OneofDescriptor *> printed;
        for (const FieldDescriptor *field : fields) {
            const pb::OneofDescriptor *oneof = field->real_containing_oneof();
            if (oneof == nullptr)
                print_field(*field, inside);
            else if (printed.insert(oneof).second)
                print_oneof(*oneof, inside);
        }
        print_due(inside, true);
        for (int i = 0; i < parent.enum_type_count(); i++)
            lines("\n" + parent.enum_type(i)->DebugString());
    }

    void print_message(const Descriptor &message)
    {
        lines("\nmessage " + message.name() + " {\n");
        depth++;
        print_options(message.options());
        vector<std::pair<int, int>> reserved;
        vector<std::pair<int, int>> extended;
        for (int i = 0; i < message.reserved_range_count(); i++)
            reserved.emplace_back(message.reserved_range(i)->start, message.reserved_range(i)->end);
        for (int i = 0; i < message.extension_range_count(); i++)
            extended.emplace_back(message.extension_range(i)->start,
                                  message.extension_range(i)->end);
        print_ranges("reserved ", reserved);
        for (int i = 0; i < message.reserved_name_count(); i++)
            line("reserved \"" + pb::CEscape(message.reserved_name(i)) + "\";");
        print_ranges("extensions ", extended);
        scope inside;
        for (int i = 0; i < message.nested_type_count(); i++)
            inside.messages.push_back(message.nested_type(i));
        print_scope(message, inside, fields_of(message, is_sorted));
        depth--;
        line("}");
    }
};
