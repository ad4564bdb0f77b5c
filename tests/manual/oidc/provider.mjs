// SPDX-License-Identifier: Apache-2.0
// The provider of the guide, on port 443 with login.pem. It reads the client's groups from groups.json for each token.
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';

const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const provider = new Provider('https://login.example.com', {
  jwks: { keys: [privateKey.export({ format: 'jwk' })] },
  clients: [{ client_id: 'billing', client_secret: 'YOUR_SECRET', grant_types: ['client_credentials'], redirect_uris: [], response_types: [] }],
  extraTokenClaims: () => ({ groups: JSON.parse(readFileSync('groups.json')) }),
  features: {
    clientCredentials: { enabled: true },
    resourceIndicators: {
      defaultResource: () => 'urn:kafka',
      getResourceServerInfo: () => ({ audience: 'kafka', scope: '', accessTokenFormat: 'jwt' }),
    },
  },
});
const pem = readFileSync('login.pem');
createServer({ key: pem, cert: pem }, provider.callback()).listen(443, () => console.log('listening'));
