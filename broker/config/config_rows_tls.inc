/* SPDX-License-Identifier: Apache-2.0 */
/* Node keys of TLS: certificates, whom to trust, what may be spoken. Included by config_rows.c. */
LISTENER_TEXT(STRING, "ssl.keystore.location", NULL, NULL, OWN,
              "File with the node's private key and its certificate, PEM, PKCS12 or JKS; or a "
              "directory with fullchain.pem and privkey.pem, or tls.crt and tls.key. Read again "
              "when it changes."),
LISTENER_TEXT(STRING, "ssl.keystore.type", "JKS", NULL, OWN,
              "The keystore's format. The node detects PEM, PKCS12 and JKS from the file, "
              "whatever this key says."),
LISTENER_SECRET("ssl.keystore.password", OWN,
                "The password of a PKCS12 or JKS keystore."),
LISTENER_SECRET("ssl.keystore.key", OWN,
                "The private key in PEM, or the absolute path of its file, instead of a keystore."),
LISTENER_SECRET("ssl.keystore.certificate.chain", OWN,
                "The certificate for ssl.keystore.key, followed by those of its issuers. Give the "
                "PEM text, or the absolute path of a PEM file."),
LISTENER_SECRET("ssl.key.password", OWN,
                "The password of the private key, if the private key has a password of its own."),
LISTENER_TEXT(LIST, "topicfs.sni.keystores", "", NULL, OWN,
              "Absolute paths of up to 16 further keystores, which must have the same passwords as "
              "the node's main keystore. A client gets the certificate that is valid for the host "
              "name it asks for (SNI)."),
LISTENER_TEXT(STRING, "ssl.truststore.location", NULL, NULL, OWN,
              "File with the certificates of the authorities that may issue certificates for "
              "clients, PEM, PKCS12 or JKS. Read again when it changes."),
LISTENER_TEXT(STRING, "ssl.truststore.type", "JKS", NULL, OWN,
              "The truststore's format; see ssl.keystore.type."),
LISTENER_SECRET("ssl.truststore.password", OWN,
                "The password of a PKCS12 or JKS truststore."),
LISTENER_SECRET("ssl.truststore.certificates", OWN,
                "The trusted certificates in PEM, or the absolute path of their file."),
LISTENER_TEXT(STRING, "ssl.client.auth", "none", "required,requested,none", GATE,
              "Whether clients must, or may, have a certificate that the truststore vouches for. "
              "To apply it to the clients of a SASL_SSL listener, set "
              "listener.name.NAME.ssl.client.auth."),
LISTENER_TEXT(LIST, "ssl.enabled.protocols", "TLSv1.2,TLSv1.3",
              "TLSv1.2,TLSv1.3,TLSv1.1,TLSv1,SSLv3,SSLv2Hello", GATE,
              "The versions of TLS that clients may use. Those before TLSv1.2 are never used."),
LISTENER_TEXT(STRING, "ssl.protocol", "TLSv1.3", "TLSv1.3,TLSv1.2,TLS,SSL", SAME,
              "The newest version of TLS that is used."),
LISTENER_TEXT(LIST, "ssl.cipher.suites", "", NULL, GATE,
              "The cipher suites that are used, by their names in Java; empty: those with forward "
              "secrecy and authenticated encryption."),
LISTENER_TEXT(STRING, "ssl.principal.mapping.rules", "DEFAULT", NULL, GATE,
              "Rules that turn the subject of a client's certificate into a user name. A rule is "
              "RULE:PATTERN/REPLACEMENT/, and a final L or U makes the name lower or upper case. "
              "DEFAULT uses the whole subject."),
NODE_TEXT(BOOLEAN, "topicfs.principal.earlier.names", "false", BOOLEANS, FIXED, SAME,
          "Only false is accepted. It confirms that no rule relies on the user names that release "
          "0.1 gave to certificates. A node needs this line if release 0.1 created its data "
          "directory and clients log in with certificates."),
