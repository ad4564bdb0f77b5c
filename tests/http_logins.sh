# SPDX-License-Identifier: Apache-2.0
# Certificates and tokens for the HTTP ports, in the current directory. Read it after the harness.
# shellcheck shell=bash
needs openssl basenc

# issue NAME [ISSUER]: NAME.pem has the key and the certificate.
issue() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj "/CN=$1" \
        -addext subjectAltName=IP:127.0.0.1 ${2:+-CA "$2.crt" -CAkey "$2.key"} -keyout "$1.key" -out "$1.crt" 2> /dev/null
    cat "$1.key" "$1.crt" > "$1.pem"
}

base64url() {
    basenc --base64url -w 0 | tr -d =
}

# token USER SECONDS
token() {
    local signed
    signed=$(printf '{"alg":"RS256","kid":"one"}' | base64url).$(printf '{"iss":"ours","aud":"kafka","sub":"%s","iat":1,"exp":%d}' "$1" $((EPOCHSECONDS + $2)) | base64url)
    echo "$signed.$(printf %s "$signed" | openssl dgst -sha256 -sign provider.key | base64url)"
}

make_credentials() {
    local modulus
    issue authority && issue node authority && issue dora authority && issue stranger
    openssl genrsa -out provider.key 2048 2> /dev/null
    modulus=$(openssl rsa -in provider.key -noout -modulus | cut -d = -f 2 | basenc --base16 -d | base64url)
    echo "{\"keys\":[{\"kty\":\"RSA\",\"kid\":\"one\",\"e\":\"AQAB\",\"n\":\"$modulus\"}]}" > keys.json
}
