// SPDX-License-Identifier: Apache-2.0
// Writes a payload with the calls of fs.appendFileSync and fs.writeFileSync. See ../README.md.
const fs = require('node:fs');

const [how, path, payload] = process.argv.slice(2);
const file = how === 'inherited' ? 1 : fs.openSync(path, how === 'replace' ? 'w' : 'a');
fs.writeSync(2, 'pause\n');
fs.readSync(0, Buffer.alloc(1));
fs.writeFileSync(file, fs.readFileSync(payload));
if (how === 'sync') fs.fsyncSync(file);
fs.closeSync(file);
