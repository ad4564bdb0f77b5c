# SPDX-License-Identifier: Apache-2.0
# The encodings that the image and the archive carry for `topicfs load`.

# The arguments run the topicfs of the image or the archive, and pass standard input on.
check_encodings() {
    local pair
    for pair in utf-16:é utf-32:é windows-1252:€ windows-1250:ř iso-8859-15:€ cp874:ก cp932:日 shift_jis:日 gbk:日 gb18030:日 \
        big5:日 cp949:한 cp437:é cp850:é macintosh:é; do
        check_equal "load reads ${pair%:*}" "{\"a\":\"${pair#*:}\"}" \
            "$(printf 'a\n%s\n' "${pair#*:}" | iconv -f utf-8 -t "${pair%:*}" | "$@" load - t --dry-run --encoding "${pair%:*}" 2>> "$TEST_DIR/load.log")"
    done
    check_error 'load names an encoding that is missing' "'koi8-r': it is unknown or not installed" \
        "$@" load /dev/null t --dry-run --encoding koi8-r
}
