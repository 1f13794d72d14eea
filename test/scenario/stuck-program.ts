// SPDX-License-Identifier: Apache-2.0
// Responds with 500 while UPSTREAM does, and from its first PUT until the process ends. It logs no error.
import { createServer } from 'node:http';

const { UPSTREAM } = process.env;
let isStuck = false;

const works = async (): Promise<boolean> => {
  if (isStuck || !UPSTREAM) return !isStuck;
  const options = { method: 'HEAD', signal: AbortSignal.timeout(3_000) };
  return fetch(UPSTREAM, options).then(
    ({ ok }) => ok,
    () => false,
  );
};

createServer(async ({ method }, response) => {
  isStuck ||= method === 'PUT';
  if (isStuck) console.log('INFO waiting for the index');
  response.writeHead((await works()) ? 200 : 500, { connection: 'close' }).end();
}).listen(8080);
process.on('SIGTERM', () => process.exit(0));
