// SPDX-License-Identifier: Apache-2.0
/** A scripted stand-in for an OpenAI-compatible server. */
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

/** A request as it came in. */
export interface ModelQuestion {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: string;
  /** The text of the case file. */
  readonly caseFile: string;
  /** The ids of the menu, from the schema of the answer. */
  readonly entries: readonly string[];
}

export type Script = (response: ServerResponse, question: ModelQuestion) => void;

export const USAGE = { prompt_tokens: 700, completion_tokens: 40 } as const;

/** A well-formed completion with this text. */
export const says =
  (content: string | null, { finish = 'stop', refusal = '' } = {}): Script =>
  (response) => {
    const message = { role: 'assistant', content, refusal: refusal || null };
    const choices = [{ index: 0, finish_reason: finish, message }];
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ object: 'chat.completion', choices, usage: USAGE }));
  };

/** A completion with the JSON that `answerOf` returns, be it right, wrong or hostile. */
export const answers =
  (answerOf: (question: ModelQuestion) => unknown): Script =>
  (response, question) =>
    says(JSON.stringify(answerOf(question)))(response, question);

/** An error that repeats the request, with its token, and invites a retry. */
export const refuses =
  (status: number, headers: Readonly<Record<string, string>> = {}): Script =>
  (response, { headers: { authorization }, bytes }) => {
    response.writeHead(status, { 'retry-after': '0', 'x-should-retry': 'true', ...headers });
    response.end(JSON.stringify({ error: { message: `${authorization} sent ${bytes}` } }));
  };

/** Replies from which no answer can be read. */
export const FAULTS = {
  prose: says('I would restart the database.'),
  cutOff: says('{"sentence": "The data', { finish: 'length' }),
  unfinishedThought: says('<think>Perhaps ```json\n{"entry": "person"}\n```, but'),
  declined: says(null, { refusal: 'I cannot help with a crash.' }),
  html: (response) => response.end('<html>Sign in</html>'),
  empty: (response) => response.writeHead(204).end(),
  toolCall: (response) =>
    response.end(JSON.stringify({ choices: [{ message: { content: null, tool_calls: [{}] } }] })),
  oversized: (response, question) =>
    says(JSON.stringify({ sentence: 'a'.repeat(2 ** 21) }))(response, question),
  rateLimited: refuses(429),
  unauthorized: refuses(401),
  down: refuses(503),
  redirect: refuses(307, { location: '/elsewhere' }),
  dropped: (response) => response.destroy(),
  late: (_) => undefined,
  stalled: (response) => response.write('{"choices":'),
} as const satisfies Record<string, Script>;

/** Listens on a free port. Assign `script` to change what it does. */
export const startModelServer = async (script: Script, { host = '127.0.0.1' } = {}) => {
  const server = createServer(async (request, response) => {
    const bytes = await text(request).catch(() => null);
    if (bytes === null) return;
    const { messages, response_format: format } = JSON.parse(bytes);
    const question = {
      path: request.url ?? '',
      headers: request.headers,
      bytes,
      caseFile: messages.at(-1).content,
      entries: format.json_schema.schema.properties.entry.enum,
    };
    model.requests.push(question);
    model.script(response, question);
  });
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  const model = {
    url: `http://${host}:${(server.address() as AddressInfo).port}/v1`,
    requests: [] as ModelQuestion[],
    script,
    close: async (): Promise<void> => {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return model;
};
