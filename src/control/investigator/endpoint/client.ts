// SPDX-License-Identifier: Apache-2.0
/**
 * Sends one request to an OpenAI-compatible server. No text of the server's errors is passed on, since it may repeat the
 * token or the case file.
 */

import { validateHeaderValue } from 'node:http';
import { z } from 'zod';
import type { ModelResult } from '../../../api/incident-model-calls.ts';
import { readCredential } from '../../../base/credential-file.ts';
import { parseJson } from '../../../base/domain/runtime/json.ts';
import { readLimited } from '../../../base/domain/runtime/read-limited.ts';
import { redactFields } from '../../../base/domain/text/redact.ts';
import type { ModelRequest } from './request.ts';

/** Far more than an answer, but some servers add the model's reasoning. */
const MAX_REPLY_BYTES = 1_048_576;

export interface ModelAddress {
  /** The part before `/chat/completions`. */
  readonly url: string;
  /** Read for each call, so that the token can be rotated. Empty: no token. */
  readonly tokenFile: string;
  readonly timeoutMs: number;
}

export interface ModelFailure {
  readonly result: Exclude<ModelResult, 'Proposed'>;
  readonly message: string;
}

/** `answer` is JSON that has not been checked. */
export type ModelReply = ({ readonly answer: unknown } | ModelFailure) & {
  readonly tokens?: { readonly prompt: number; readonly completion: number };
};

const count = z.int32().min(0);
const usageSchema = z.object({
  usage: z.object({ prompt_tokens: count, completion_tokens: count }),
});
const text = z.string().catch('');
const choicesSchema = z.object({
  choices: z.array(
    z.object({ finish_reason: text, message: z.object({ content: text, refusal: text }) }),
  ),
});

/** A server that does not enforce the schema may add reasoning, in which a draft is no answer, and a code fence. */
const jsonIn = (content = ''): unknown => {
  const said = content.replace(/^.*<\/think>|^\s*<think>.*/s, '');
  return parseJson(content) ?? parseJson(said) ?? parseJson(/```(?:json)?(.*)```/s.exec(said)?.[1]);
};

const replyOf = (completion: unknown, token: string): ModelReply => {
  const usage = usageSchema.safeParse(completion).data?.usage;
  const tokens = usage && {
    tokens: { prompt: usage.prompt_tokens, completion: usage.completion_tokens },
  };
  const choice = choicesSchema.safeParse(completion).data?.choices[0];
  const answer = jsonIn(choice?.message.content);
  if (answer !== undefined)
    return {
      ...tokens,
      answer: redactFields(answer, /^(?:sentence|advice)$/, token ? [token] : []),
    };
  const invalid = (message: string): ModelReply => ({
    ...tokens,
    result: 'InvalidAnswer',
    message,
  });
  if (choice?.finish_reason === 'length')
    return invalid('the answer was cut off: give the model more context, or less reasoning');
  if (choice?.message.refusal || choice?.finish_reason === 'content_filter')
    return invalid("the model or the server's content filter declined to answer");
  return invalid('the reply is too long, or has no JSON: the server must support `json_schema`');
};

const refusalOf = (status: number): ModelFailure => {
  if (status === 429) return { result: 'RateLimited', message: 'HTTP 429' };
  if (status >= 500) return { result: 'Unreachable', message: `HTTP ${status}` };
  const hint =
    status < 400
      ? 'it redirects; configure the final URL'
      : "check the token, the model's name and context size, and that the URL is the part before /chat/completions";
  return { result: 'Refused', message: `HTTP ${status}: ${hint}` };
};

/** Replaces the library's headers, which it would take from OPENAI_* variables, and bounds the reply. */
const fetchWith =
  (token: string, signal: AbortSignal): typeof fetch =>
  async (url, init) => {
    const response = await fetch(url, {
      method: 'POST',
      body: init?.body ?? null,
      headers: {
        'content-type': 'application/json',
        'user-agent': 'homeostat',
        ...(token && { authorization: `Bearer ${token}` }),
      },
      // A redirect would send the case file to an address that no administrator gave.
      redirect: 'manual',
      signal,
    });
    const body = await readLimited(response.body, MAX_REPLY_BYTES);
    return new Response(body?.length ? body : null, { status: response.status });
  };

const readToken = async (file: string): Promise<string> => {
  const token = file && (await readCredential(file)).trim();
  validateHeaderValue('authorization', token);
  return token;
};

/** Makes exactly one attempt. Never rejects. */
export const askModel = async (
  { url, tokenFile, timeoutMs }: ModelAddress,
  request: ModelRequest,
  signal: AbortSignal,
): Promise<ModelReply> => {
  // Without one, the library would call a public host.
  if (url === '') return { result: 'Error', message: 'the endpoint has no URL' };
  const token = await readToken(tokenFile).catch(() => undefined);
  if (token === undefined)
    return { result: 'Error', message: `${tokenFile} must be readable, and have one line` };
  const deadline = AbortSignal.timeout(timeoutMs);
  try {
    // Loaded only here: most operators never need it.
    const { OpenAI } = await import('openai');
    const client = new OpenAI({
      baseURL: url,
      apiKey: 'unused',
      maxRetries: 0,
      logLevel: 'off',
      fetch: fetchWith(token, AbortSignal.any([signal, deadline])),
    });
    const response = await client.chat.completions.create(request).asResponse();
    return replyOf(parseJson(await response.text()), token);
  } catch (error) {
    if (deadline.aborted)
      return { result: 'TimedOut', message: `no answer within ${timeoutMs / 1_000} s` };
    const { status, cause } = Object(error);
    if (typeof status === 'number') return refusalOf(status);
    const code = String(cause?.cause?.code);
    return { result: 'Unreachable', message: /^[A-Z_]+$/.test(code) ? code : 'the call failed' };
  }
};
