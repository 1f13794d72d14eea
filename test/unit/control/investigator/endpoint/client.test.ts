// SPDX-License-Identifier: Apache-2.0
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { askModel } from '../../../../../src/control/investigator/endpoint/client.ts';
import { modelRequest } from '../../../../../src/control/investigator/endpoint/request.ts';
import { PATIENCE_MS } from '../../../../patience.ts';
import {
  answers,
  FAULTS,
  refuses,
  says,
  startModelServer,
  USAGE,
} from '../../../../rig/model-server.ts';
import { TINY_CASE } from './tiny-case.ts';

const TOKEN = 'zorb-quux-17';
const REQUEST = modelRequest(TINY_CASE, 'big');
const ANSWER = { cause: null, items: [], sentence: 'Not known.', entry: 'person', advice: null };

const folder = mkdtempSync(join(tmpdir(), 'model-'));
const tokenFile = join(folder, 'token');
const server = await startModelServer(FAULTS.down);

const ask = (address: object = {}, signal = new AbortController().signal) =>
  askModel({ url: server.url, tokenFile, timeoutMs: PATIENCE_MS, ...address }, REQUEST, signal);

beforeEach(() => {
  writeFileSync(tokenFile, `${TOKEN}\r\n`);
  server.requests.length = 0;
  server.script = answers(() => ANSWER);
});

afterAll(async () => {
  await server.close();
  rmSync(folder, { recursive: true });
});

it('sends the request with the present token, and returns the answer with its cost', async () => {
  const tokens = { prompt: USAGE.prompt_tokens, completion: USAGE.completion_tokens };
  expect(await ask()).toEqual({ answer: ANSWER, tokens });
  writeFileSync(tokenFile, 'rotated');
  await ask();
  await ask({ tokenFile: '' });
  expect(server.requests[0]).toMatchObject({
    path: '/v1/chat/completions',
    bytes: JSON.stringify(REQUEST),
    entries: TINY_CASE.menu.map(({ id }) => id),
  });
  const sent = server.requests.map(({ headers }) => headers.authorization);
  expect(sent).toEqual([`Bearer ${TOKEN}`, 'Bearer rotated', undefined]);
});

it('takes nothing from the variables of the library', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const name of ['API_KEY', 'ADMIN_KEY', 'ORG_ID', 'PROJECT_ID'])
    vi.stubEnv(`OPENAI_${name}`, 'planted');
  vi.stubEnv('OPENAI_BASE_URL', `${server.url}/planted`);
  vi.stubEnv('OPENAI_CUSTOM_HEADERS', 'x-more: planted');
  expect(await ask({ tokenFile: '' })).toMatchObject({ answer: ANSWER });
  expect(await ask({ url: '' })).toMatchObject({ result: 'Error' });
  expect(server.requests).toHaveLength(1);
  expect(JSON.stringify(server.requests)).not.toContain('planted');
});

it.each([
  ['prose', 'InvalidAnswer'],
  ['cutOff', 'InvalidAnswer'],
  ['unfinishedThought', 'InvalidAnswer'],
  ['declined', 'InvalidAnswer'],
  ['html', 'InvalidAnswer'],
  ['empty', 'InvalidAnswer'],
  ['toolCall', 'InvalidAnswer'],
  ['oversized', 'InvalidAnswer'],
  ['rateLimited', 'RateLimited'],
  ['unauthorized', 'Refused'],
  ['redirect', 'Refused'],
  ['down', 'Unreachable'],
  ['dropped', 'Unreachable'],
] as const)('reports the reply %s as %s after one attempt', async (fault, result) => {
  server.script = FAULTS[fault];
  const reply = await ask();
  expect(reply).toMatchObject({ result });
  expect(server.requests).toHaveLength(1);
  expect(JSON.stringify(reply)).not.toMatch(/zorb|crash/);
});

it('tells a cut, a refusal and prose apart', async () => {
  const replies = new Set<string>();
  for (const fault of [FAULTS.cutOff, FAULTS.declined, FAULTS.prose]) {
    server.script = fault;
    replies.add(JSON.stringify(await ask()));
  }
  expect(replies.size).toBe(3);
});

it.each([
  '<think>Is it {"entry": "nothing"}?</think>\nANSWER',
  'The template has opened the tag.</think>ANSWER',
  '```\nANSWER\n```',
  '<think>```json\n{}\n```</think>\nHere it is:\n```json\nANSWER\n```\nGood luck.',
])('finds the answer in %j', async (text) => {
  const answer = { ...ANSWER, advice: 'Run ```ls```.' };
  server.script = says(text.replace('ANSWER', JSON.stringify(answer)));
  expect(await ask()).toMatchObject({ answer });
});

it('suits a server that refuses defaults, optional fields and `max_tokens`', async () => {
  server.script = (response, question) =>
    (/"(default|\$schema|max_tokens)":/.test(question.bytes)
      ? refuses(400)
      : answers(() => ANSWER))(response, question);
  expect(await ask()).toMatchObject({ answer: ANSWER });
  expect(REQUEST.response_format.json_schema.schema).toMatchObject({
    required: Object.keys(ANSWER),
    additionalProperties: false,
  });
});

it.each(['late', 'stalled'] as const)('ends a call that is %s', async (fault) => {
  const term = new AbortController();
  server.script = (response) => {
    FAULTS[fault](response);
    term.abort();
  };
  expect(await ask({}, term.signal)).not.toHaveProperty('answer');
  expect(await ask({ timeoutMs: 100 })).toMatchObject({ result: 'TimedOut' });
});

it('masks the token in an answer', async () => {
  server.script = answers(() => ({ ...ANSWER, sentence: `I saw ${TOKEN}`, advice: TOKEN }));
  const reply = await ask();
  expect(reply).toMatchObject({ answer: { entry: 'person' } });
  expect(JSON.stringify(reply)).not.toContain('zorb');
});

it('sends nothing if the token cannot be used, and does not show it', async () => {
  writeFileSync(tokenFile, `${TOKEN}\nmore`);
  const replies = [await ask(), await ask({ tokenFile: join(folder, 'missing') })];
  expect(replies).toMatchObject([{ result: 'Error' }, { result: 'Error' }]);
  expect(JSON.stringify(replies)).not.toContain('zorb');
  expect(server.requests).toEqual([]);
});
