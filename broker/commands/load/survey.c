/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the first rows once with each separator. A wrong guess would store wrong records without an
 * error, so every doubt is a refusal that names an option. */
#include "commands/load/survey.h"

#include "base/crc32c.h"
#include "base/typed_text.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { SAMPLE_ROWS = 200, SAMPLE_BYTES = 4 << 20, TITLE_ROWS = 50, JUDGED_COLUMNS = 256 };
enum { ROWS_BELOW_YEAR_MIN = 20 };

#define USUAL_SEPARATORS ",;\t|"
#define RARE_SEPARATORS " :^~\x01\x1f" /* These are proposed, and never taken. */
#define OR_NAMES_FIRST "If line %lld has the names, add --skip %lld"

bool csv_may_separate(int byte)
{
    return byte > 0 && byte < 0x80 && !isalnum(byte) && strchr("\"\r\n", byte) == NULL;
}

const char *csv_separator_text(uint8_t separator, char out[SEPARATOR_TEXT_BYTES])
{
    if (separator == '\t')
        return "tab";
    (void)snprintf(out, SEPARATOR_TEXT_BYTES, separator < ' ' ? "$'\\x%02x'" : "'%c'", separator);
    return out;
}

/* A problem ends the sample. The check of the whole file meets it again, if the separator is right.
 */
static bool sample_next(struct csv_reader *reader, uint32_t rows, bool *ret_is_broken)
{
    struct load_input *input = reader->input;
    if (rows == SAMPLE_ROWS || (rows > 2 && input_position(input) > SAMPLE_BYTES))
        return false;
    bool has_row = csv_next(reader);
    *ret_is_broken = input_has_failed(input);
    input->problem[0] = '\0';
    return has_row;
}

/* ---- the separator ---- */

struct reading {
    uint8_t separator;
    uint32_t rows, first_width;
    uint32_t like_first; /* The rows with as many fields as the first, which is among them. */
    uint32_t pairs;      /* The rows with several fields, and as many as the row before. */
    uint32_t last_width;
    int64_t first_line, last_run_line; /* From that line on, all rows have the last width. */
    uint32_t rows_before_run;
    bool is_broken, is_aligned;
};

static bool reading_make(struct csv_reader *reader, uint8_t separator, int64_t skip,
                         struct reading *ret_reading)
{
    struct reading reading = {.separator = separator};
    if (!csv_start(reader, separator, skip))
        return false;
    for (; sample_next(reader, reading.rows, &reading.is_broken); reading.rows++) {
        struct slice first = reader->fields->text;
        if (reading.rows == 0) {
            reading.first_width = reader->count;
            reading.first_line = reader->line;
            first = typed_trim(first);
            reading.is_aligned = memmem(first.data, first.size, "  ", 2) != NULL;
        }
        reading.like_first += reader->count == reading.first_width;
        reading.pairs += reader->count > 1 && reader->count == reading.last_width;
        if (reader->count != reading.last_width) {
            reading.last_run_line = reader->line;
            reading.rows_before_run = reading.rows;
        }
        reading.last_width = reader->count;
    }
    *ret_reading = reading;
    return true;
}

static bool fits(const struct reading *reading)
{
    return reading->first_width > 1 && reading->like_first == reading->rows && !reading->is_broken;
}

static bool is_better(const struct reading *one, const struct reading *other)
{
    if (fits(one) != fits(other))
        return fits(one);
    if (one->pairs != other->pairs)
        return one->pairs > other->pairs;
    return one->first_width > other->first_width;
}

/* `may_be_data`: the first row is shorter than others, and has more than a title's one text. */
static bool title_refuse(struct load_input *input, int64_t first_line, int64_t names_line,
                         bool may_be_data)
{
    return input_refuse(
        input, first_line, "%s the names are in line %lld, add --skip %lld. " OR_NAMES_FIRST,
        may_be_data
            ? "the rows differ in length. If they are all data, add --uneven --names NAME,... If"
            : "this seems to be a title. If",
        (long long)names_line, (long long)names_line - 1, (long long)first_line,
        (long long)first_line - 1);
}

/* No usual separator makes a table. A rare one may. */
static bool single_column_check(struct csv_reader *reader, const struct reading *best, int64_t skip)
{
    char text[SEPARATOR_TEXT_BYTES];
    struct reading rare;
    if (best->is_aligned)
        return input_refuse(reader->input, best->first_line,
                            "the columns seem to be aligned with blanks. Export the data as CSV. "
                            "If the file has one column, add --separator ','");
    for (const char *one = RARE_SEPARATORS; *one != '\0'; one++) {
        if (!reading_make(reader, (uint8_t)*one, skip, &rare))
            return false;
        if (fits(&rare) && rare.rows > 1)
            return input_refuse(
                reader->input, 0,
                "for %u columns add --separator %s, and for one add --separator ','",
                rare.first_width, csv_separator_text(rare.separator, text));
    }
    return true;
}

/* With uneven rows, the most even reading must not hide another one that also splits the names. */
static bool is_rival(const struct reading *one, const struct reading *best)
{
    return one->first_width > 1 && (fits(one) || (!fits(best) && best->first_width > 1 &&
                                                  one->first_width >= best->first_width));
}

static bool separator_find(struct csv_reader *reader, const struct load_options *options,
                           struct csv_shape *shape, struct reading *ret_best)
{
    struct reading all[sizeof USUAL_SEPARATORS - 1], *best = all;
    const size_t count = sizeof all / sizeof all[0];
    char texts[2][SEPARATOR_TEXT_BYTES];
    for (size_t i = 0; i < count; i++) {
        if (!reading_make(reader, (uint8_t)USUAL_SEPARATORS[i], shape->skip, &all[i]))
            return false;
        if (is_better(&all[i], best))
            best = &all[i];
    }
    for (const struct reading *one = all; one < all + count; one++) {
        if (one != best && is_rival(one, best))
            return input_refuse(reader->input, 0,
                                "two separators fit. Add --separator %s for %u columns, or "
                                "--separator %s for %u",
                                csv_separator_text(best->separator, texts[0]), best->first_width,
                                csv_separator_text(one->separator, texts[1]), one->first_width);
    }
    *ret_best = *best;
    shape->separator = best->separator;
    return best->first_width > 1 || best->pairs > 0 || options->names != NULL ||
           single_column_check(reader, best, shape->skip);
}

/* ---- the row of names ---- */

enum cell { CELL_EMPTY, CELL_NUMBER, CELL_TEXT };

/* Dates, times and amounts count as numbers, and the usual words for null as empty. */
static enum cell cell_of(struct slice text)
{
    static const char *const nulls[] = {"", "NA", "N/A", "NaN", "null", "None", "\\N", "?", "-"};
    bool has_digit = false;
    text = typed_trim(text);
    for (size_t i = 0; i < sizeof nulls / sizeof nulls[0]; i++) {
        if (text.size == strlen(nulls[i]) &&
            strncasecmp((const char *)text.data, nulls[i], text.size) == 0)
            return CELL_EMPTY;
    }
    for (size_t i = 0; i < text.size; i++) {
        has_digit |= isdigit(text.data[i]) != 0;
        if (strchr(has_digit ? "0123456789+-.,:/ %eETZ" : "+-.$", text.data[i]) == NULL)
            return CELL_TEXT;
    }
    return has_digit ? CELL_NUMBER : CELL_TEXT;
}

struct column {
    enum cell first, second;
    uint32_t numbers, texts; /* From the third row on. */
    uint32_t first_form;
    bool is_year;   /* The first cell. */
    bool has_alike; /* A later cell has the form of the first. */
    uint32_t small_fractions;
};

struct top {
    struct column columns[JUDGED_COLUMNS];
    uint32_t width, filled; /* Of the first row. */
    int64_t first_line, second_line;
    int64_t fuller_line; /* The first of the rows with the most values, if that is not the first. */
    uint32_t fuller_filled;
    bool is_fuller_text, has_second_number;
    bool has_series; /* The numbers of the first row are years in order, or count from 0. */
    bool has_fraction_or_date, has_measures; /* In the first row. */
    uint32_t first_checksum, rows;
};

/* -1: it is no whole number of up to four digits. */
static int small_number(struct slice text)
{
    int number = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (!isdigit(text.data[i]) || text.size > 4)
            return -1;
        number = 10 * number + text.data[i] - '0';
    }
    return number;
}

static bool is_year(int number)
{
    return number >= 1700 && number <= 2200;
}

static bool has_series(const struct csv_reader *reader)
{
    int count = 0, last = 0;
    bool are_years = true, are_indexes = true;
    for (uint32_t i = 0; i < reader->count; i++) {
        if (cell_of(reader->fields[i].text) != CELL_NUMBER)
            continue;
        int number = small_number(reader->fields[i].text);
        are_years &= is_year(number) && number > last;
        are_indexes &= number == count++;
        last = number;
    }
    return count >= 3 && (are_years || (are_indexes && reader->fields->text.size == 0));
}

/* Numbers that serve as names, such as years, quantiles or wavelengths, are of one kind. They are
 * also in order, or else they are ids, which are whole and distinct. Measures are none of that. */
static void first_numbers_note(struct top *top, const struct csv_reader *reader)
{
    bool has_date = false, has_fraction = false, rises = false, falls = false, repeats = false;
    uint32_t count = 0;
    double last = 0;
    for (uint32_t i = 0; i < reader->count; i++) {
        char text[64], *end;
        if (cell_of(reader->fields[i].text) != CELL_NUMBER)
            continue;
        (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(typed_trim(reader->fields[i].text)));
        char *comma = strchr(text, ',');
        if (comma != NULL)
            *comma = '.';
        double number = strtod(text, &end);
        if (*end != '\0') {
            /* A date has three parts, where a range such as 18-24 has two. */
            has_date |=
                *end == ':' || (strchr("-/.", *end) != NULL && strchr(end + 1, *end) != NULL);
            continue;
        }
        has_fraction |= strchr(text, '.') != NULL;
        rises |= count > 0 && number > last;
        falls |= count > 0 && number < last;
        repeats |= count > 0 && !(number > last || number < last);
        last = number;
        count++;
    }
    top->has_fraction_or_date = has_fraction || has_date;
    top->has_measures = (has_date && count > 0) || (rises && falls && (has_fraction || repeats));
}

/* A checksum of the text. A number leaves out its sign, and each run of digits counts as one. */
static uint32_t form_of(struct slice text, enum cell cell)
{
    uint32_t form = 0;
    if (cell != CELL_NUMBER)
        return crc32c(1, text.data, text.size);
    text = typed_trim(text);
    for (size_t i = text.data[0] == '-'; i < text.size; i++) {
        if (!isdigit(text.data[i]))
            form = crc32c(form, &text.data[i], 1);
        else if (i == 0 || !isdigit(text.data[i - 1]))
            form = crc32c(form, "9", 1);
    }
    return form;
}

/* As "-14.6" or "R+15.21": its only point has one to three digits before it. */
static bool is_small_fraction(struct slice text)
{
    size_t at = 0, digits = 0;
    for (; at < text.size && text.data[at] != '.'; at++)
        digits += isdigit(text.data[at]) != 0;
    return digits > 0 && digits < 4 && at + 1 < text.size && isdigit(text.data[at + 1]) &&
           memchr(text.data + at + 1, '.', text.size - at - 1) == NULL;
}

static void row_note(struct top *top, const struct csv_reader *reader)
{
    uint32_t row = top->rows++, filled = 0, texts = 0, numbers = 0, checksum = 0;
    for (uint32_t i = 1; i < reader->count; i++) /* Field 0 may have a byte order mark. */
        checksum = crc32c(checksum + 1, reader->fields[i].text.data, reader->fields[i].text.size);
    for (uint32_t i = 0; i < reader->count && i < JUDGED_COLUMNS; i++) {
        struct column *column = &top->columns[i];
        struct slice text = reader->fields[i].text;
        enum cell cell = cell_of(text);
        if (row == 0) {
            column->first_form = form_of(text, cell);
            column->is_year = is_year(small_number(text));
        } else if (checksum != top->first_checksum) { /* Joined files repeat their names. */
            column->has_alike |= form_of(text, cell) == column->first_form;
            column->small_fractions += is_small_fraction(text);
        }
        filled += text.size > 0;
        texts += cell == CELL_TEXT;
        numbers += cell == CELL_NUMBER;
        if (row < 2)
            *(row == 0 ? &column->first : &column->second) = cell;
        column->numbers += row >= 2 && cell == CELL_NUMBER;
        column->texts += row >= 2 && cell == CELL_TEXT;
    }
    if (row == 0) {
        top->width = reader->count < JUDGED_COLUMNS ? reader->count : JUDGED_COLUMNS;
        top->filled = top->fuller_filled = filled;
        top->first_line = reader->line;
        top->has_series = has_series(reader);
        top->first_checksum = checksum;
        first_numbers_note(top, reader);
    } else if (row == 1) {
        top->second_line = reader->line;
        top->has_second_number = numbers > 0;
    }
    if (row < TITLE_ROWS && filled > top->fuller_filled) {
        top->fuller_line = reader->line;
        top->fuller_filled = filled;
        top->is_fuller_text = texts == filled;
    }
}

/* A spreadsheet pads a title with separators. The index of pandas and R has no name either. */
static bool has_padded_title(const struct top *top, bool has_index)
{
    if (top->fuller_line == 0 || (has_index && top->filled + 1 == top->fuller_filled))
        return false;
    return 2 * top->filled <= top->fuller_filled || top->is_fuller_text;
}

/* Each cell of the first row is like a later one, and the row has something that names lack. */
static bool is_surely_data(const struct top *top)
{
    bool has_category = false;
    for (const struct column *one = top->columns; one < top->columns + top->width; one++) {
        if (!one->has_alike)
            return false;
        has_category |= one->first == CELL_TEXT;
    }
    return top->width < JUDGED_COLUMNS &&
           (top->has_measures || (has_category && top->has_fraction_or_date));
}

/* Each number of the first row is a year that cannot be a value of its column. */
static bool has_years_as_names(const struct top *top)
{
    for (const struct column *one = top->columns; one < top->columns + top->width; one++) {
        if (one->first == CELL_NUMBER ? !one->is_year || one->small_fractions < top->rows - 1
                                      : one->has_alike)
            return false;
    }
    return top->rows > ROWS_BELOW_YEAR_MIN;
}

static bool top_judge(struct load_input *input, const struct top *top, struct csv_shape *shape,
                      bool may_be_data)
{
    bool has_name = false, has_value = false, has_second_name = false;
    long long line = top->first_line;
    for (const struct column *one = top->columns; one < top->columns + top->width; one++) {
        bool is_numeric = one->texts == 0 && (one->numbers > 0 || one->second == CELL_NUMBER);
        has_name |= one->first == CELL_TEXT && one->second != CELL_TEXT && is_numeric;
        has_value |= one->first == CELL_NUMBER || (one->first == CELL_TEXT && one->has_alike);
        has_second_name |= one->second == CELL_TEXT && is_numeric && one->numbers > 1;
    }
    bool has_index = top->columns->first == CELL_EMPTY;
    if (has_padded_title(top, has_index))
        return title_refuse(input, line, top->fuller_line, may_be_data);
    if (has_second_name && !top->has_second_number)
        return input_refuse(input, top->second_line,
                            "this row seems to hold names or units. If it has the names, add "
                            "--skip %lld. If it has units, add --skip %lld --names NAME,... If it "
                            "is data, add --skip %lld",
                            (long long)top->second_line - 1, (long long)top->second_line, line - 1);
    if (!has_value || has_name || top->has_series || has_years_as_names(top))
        return true;
    shape->lacks_names = is_surely_data(top);
    if (!shape->lacks_names)
        return input_refuse(input, line,
                            "this seems to be data, and not the names of %u column%s. If so, add "
                            "--names NAME,... " OR_NAMES_FIRST,
                            top->width, top->width == 1 ? "" : "s", line, line - 1);
    return true;
}

static bool names_check(struct csv_reader *reader, struct csv_shape *shape,
                        const struct reading *best, bool is_uneven)
{
    struct top top = {0};
    bool is_broken;
    uint32_t run = best->rows - best->rows_before_run;
    /* One more field in each row may be a trailing separator. */
    bool is_narrow = best->first_width == 1 || best->first_width + 1 < best->last_width ||
                     best->rows_before_run > 1;
    if (!csv_start(reader, shape->separator, shape->skip))
        return false;
    while (sample_next(reader, top.rows, &is_broken))
        row_note(&top, reader);
    bool may_be_data =
        best->like_first < best->rows && (top.filled > 1 || top.columns->first == CELL_NUMBER);
    if (!is_uneven && is_narrow && best->first_width < best->last_width && run > 1 &&
        best->rows_before_run <= TITLE_ROWS)
        return title_refuse(reader->input, best->first_line, best->last_run_line, may_be_data);
    return top_judge(reader->input, &top, shape, may_be_data);
}

/* ---- all of it ---- */

/* Excel's line "sep=;", which may stand in quotes. */
static uint8_t declared_separator(struct load_input *input)
{
    while (input_held(input) < sizeof "\"sep=;\"" && !input->is_whole && input_more(input)) {
    }
    bool is_quoted = *input->at == '"';
    const char *text = (const char *)input->at + is_quoted;
    if (strncasecmp(text, "sep=", 4) != 0 || !csv_may_separate(text[4]) ||
        (is_quoted && text[5] != '"'))
        return 0;
    char next = text[5 + is_quoted];
    return next == '\r' || next == '\n' || next == text[4] ? (uint8_t)text[4] : 0;
}

bool csv_survey(struct csv_reader *reader, const struct load_options *options,
                struct csv_shape *ret_shape)
{
    struct reading best;
    if (!input_rewind(reader->input))
        return false;
    uint8_t declared = declared_separator(reader->input);
    *ret_shape =
        (struct csv_shape){.separator = options->separator != 0 ? options->separator : declared,
                           .skip = declared != 0 && options->skip == 0 ? 1 : options->skip,
                           .is_declared = declared != 0};
    if (input_has_failed(reader->input) ||
        !(ret_shape->separator == 0
              ? separator_find(reader, options, ret_shape, &best)
              : reading_make(reader, ret_shape->separator, ret_shape->skip, &best)))
        return false;
    return options->has_skip || options->names != NULL ||
           names_check(reader, ret_shape, &best, options->is_uneven);
}
