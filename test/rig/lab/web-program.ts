// SPDX-License-Identifier: Apache-2.0
// A service that reads a key of etcd for each request, with the stock instrumentation of http.
import { createRequire } from 'node:module';
import '../cascade/sdk.ts';
import { PORT } from '../cascade/services.ts';

// Instrumentations see only what is required after them.
const http: typeof import('node:http') = createRequire(import.meta.url)('http');

http
  .createServer((_, response) => {
    const options = { method: 'POST', timeout: 2_000, agent: false };
    const request = http.request('http://clients:2379/v3/kv/range', options);
    response.statusCode = 503;
    request
      .on('response', (reply) => {
        if (reply.resume().statusCode === 200) response.statusCode = 200;
      })
      .on('timeout', () => request.destroy(new Error('etcd does not answer')))
      .on('error', ({ message }) => console.error(message))
      .on('close', () => response.end())
      .end('{"key":"AQ=="}');
  })
  .listen(PORT);
