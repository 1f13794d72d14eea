// SPDX-License-Identifier: Apache-2.0
/**
 * What replicas say to each other: HTTP/2 over TLS with a pre-shared key. A request is the body as its
 * sender wrote it, with headers that say what it is; the answer is a {@link ReceiverAnswer} as JSON.
 */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import type { SecureVersion } from 'node:tls';
import { type Fields, parseJson } from '../../../base/domain/runtime/json.ts';
import type { Attribution, SenderName } from '../../../base/domain/telemetry/sender.ts';
import type { SignalKind } from '../../../base/domain/telemetry/telemetry.ts';
import type { ExportJob, OtlpContentType, ReceiverAnswer } from '../server/port-messages.ts';

/**
 * The only way a connection can be secured. These suites know no certificates: whoever does not have
 * the key of the pair gets no connection, and each connection has session keys of its own.
 */
export const CHANNEL = {
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
  minVersion: 'TLSv1.2' satisfies SecureVersion,
  maxVersion: 'TLSv1.2' satisfies SecureVersion,
  ALPNProtocols: ['h2'],
} as const;

/**
 * Why a replica forwards: `relay` for a sender that waits for the leader's answer, `copy` so that the
 * other has it too. Neither is forwarded again.
 */
export type PeerCall = 'relay' | 'copy';

/** Most bytes of an answer. */
export const MAX_ANSWER_BYTES = 65_536;
/** Most bytes of the headers of a request. */
export const MAX_HEADER_BYTES = 65_536;

const CALL = 'homeostat-forwarded';
const SPEAKS_FOR = 'homeostat-speaks-for';
const EVERY = '*';
/** {@link SPEAKS_FOR} only limits a sender. Without this header, one that it does not limit is unattributed. */
const TRUSTED = 'homeostat-trusted';
const RELAY = 'homeostat-relay';
const SENDER = 'homeostat-sender';
/** Leaves room in {@link MAX_HEADER_BYTES} for the other headers. */
const MAX_SPEAKS_FOR_BYTES = 49_152;
const PATHS: Readonly<Record<string, SignalKind>> = {
  '/traces': 'traces',
  '/metrics': 'metrics',
  '/logs': 'logs',
};
const MAX_MESSAGE_CHARACTERS = 16_384;

/** What of a request travels in headers. */
export type PeerRequest = Pick<
  ExportJob,
  'signal' | 'contentType' | 'encoding' | keyof Attribution
>;

/** JSON in printable ASCII, as a header can carry it. */
const asciiJson = (value: unknown): string =>
  JSON.stringify(value).replace(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

/** Writes the headers of a request; `null` when they would be too long. */
export const writeHeaders = (
  request: PeerRequest,
  call: PeerCall,
  bytes: number,
): OutgoingHttpHeaders | null => {
  const speaksFor = typeof request.speaksFor === 'object' ? asciiJson(request.speaksFor) : EVERY;
  if (speaksFor.length > MAX_SPEAKS_FOR_BYTES) return null;
  return {
    ':method': 'POST',
    ':path': `/${request.signal}`,
    'content-type': request.contentType,
    'content-encoding': request.encoding,
    'content-length': bytes,
    [CALL]: call,
    [SPEAKS_FOR]: speaksFor,
    ...(request.speaksFor === '*' && { [TRUSTED]: 'true' }),
    ...(request.isRelay && { [RELAY]: 'true' }),
    ...(request.sender && { [SENDER]: asciiJson(request.sender) }),
  };
};

const readNamespaces = (text: string): readonly string[] | null => {
  const value = parseJson(text);
  const isList = Array.isArray(value) && value.every((each) => typeof each === 'string');
  return isList ? (value as string[]) : null;
};

const NAME_FIELDS: ReadonlyMap<unknown, readonly string[]> = new Map([
  ['credential', ['name']],
  ['pod', ['namespace', 'serviceAccount', 'pod']],
  ['address', ['address']],
]);

const readSender = (headers: IncomingHttpHeaders): Omit<Attribution, 'speaksFor'> => {
  const text = headers[SENDER];
  const value: Fields = Object(typeof text === 'string' && parseJson(text));
  const isName = NAME_FIELDS.get(value['kind'])?.every((key) => typeof value[key] === 'string');
  return {
    ...(isName && { sender: value as SenderName }),
    ...(headers[RELAY] === 'true' && { isRelay: true }),
  };
};

/**
 * Reads the headers of a request; `null` when one is missing or wrong. A missing word on the namespaces
 * must never mean "every one".
 */
export const readHeaders = (
  headers: IncomingHttpHeaders,
): (PeerRequest & { readonly call: PeerCall; readonly bytes: number }) | null => {
  const path = headers[':path'] ?? '';
  const signal = Object.hasOwn(PATHS, path) ? PATHS[path] : undefined;
  const contentType = headers['content-type'] as OtlpContentType | undefined;
  const encoding = headers['content-encoding'];
  const call = headers[CALL];
  const speaksFor = headers[SPEAKS_FOR];
  const bytes = Number(headers['content-length'] ?? Number.NaN);
  if (signal === undefined || encoding === undefined || !Number.isSafeInteger(bytes)) return null;
  if (bytes < 0 || (contentType !== 'protobuf' && contentType !== 'json')) return null;
  if ((call !== 'relay' && call !== 'copy') || typeof speaksFor !== 'string') return null;
  const request = {
    signal,
    contentType,
    encoding,
    call,
    bytes,
    ...readSender(headers),
  } as const;
  if (speaksFor === EVERY) return headers[TRUSTED] === 'true' ? { ...request, speaksFor } : request;
  const namespaces = readNamespaces(speaksFor);
  return namespaces === null ? null : { ...request, speaksFor: namespaces };
};

/** Writes an answer; a long message is cut. */
export const writeAnswer = (answer: ReceiverAnswer): Buffer =>
  Buffer.from(
    JSON.stringify(
      'message' in answer
        ? { ...answer, message: answer.message.slice(0, MAX_MESSAGE_CHARACTERS).toWellFormed() }
        : answer,
    ),
  );

/** Reads an answer; `null` when it is none. */
export const readAnswer = (text: string): ReceiverAnswer | null => {
  const value: Fields = Object(parseJson(text));
  const { kind, message, rejected, retryAfterMs, encoding } = value;
  const isCount = (given: unknown): given is number =>
    Number.isSafeInteger(given) && Number(given) >= 0;
  switch (kind) {
    case 'accepted':
      return { kind };
    case 'partial':
      return isCount(rejected) && typeof message === 'string' ? { kind, rejected, message } : null;
    case 'invalid':
    case 'tooLarge':
    case 'unavailable':
      return typeof message === 'string' ? { kind, message } : null;
    case 'unsupportedEncoding':
      return typeof encoding === 'string' ? { kind, encoding } : null;
    case 'busy':
      return isCount(retryAfterMs) ? { kind, retryAfterMs } : null;
    default:
      return null;
  }
};
