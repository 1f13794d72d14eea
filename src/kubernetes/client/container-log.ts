// SPDX-License-Identifier: Apache-2.0
import { EARLIER_LINES, LOG_PART, type LogRequest } from '../../base/domain/diagnosis/clue.ts';
import { type LogPlace, maskedLines } from '../../base/domain/telemetry/log-text.ts';
import { BUILT_IN, objectPath } from './resource.ts';
import type { ApiRequest } from './transport/transport.ts';

/** The kubelet answers this with status 200 when the container has been removed. */
const GONE = /^(?:unable to retrieve container logs|failed to try resolving symlinks)/;

export interface Requester {
  request(request: ApiRequest): Promise<unknown>;
}

const read = async (
  cluster: Requester,
  { namespace, pod: name, container, previous }: LogPlace,
  query: Readonly<Record<string, string>>,
): Promise<string | null> => {
  const body = await cluster.request({
    method: 'GET',
    path: `${objectPath(BUILT_IN.pods, { namespace, name })}/log`,
    query: { container, previous: String(previous), ...query },
    isText: true,
    // The node may be unreachable.
    deadlineMs: 3_000,
    retries: 0,
  });
  return typeof body !== 'string' || GONE.test(body) ? null : body;
};

interface Tail {
  readonly lines: number;
  readonly bytes: number;
}

/** How often a tail is read again with fewer lines. */
const MAX_REREADS = 3;
/** The share of the lines that fitted which is asked for next, since later lines may be longer. */
const MARGIN = 0.8;
/** So many characters tell one line from another. */
const LINE_START = 256;

const lastLineStart = (log: string): string =>
  log.slice(log.lastIndexOf('\n') + 1).slice(0, LINE_START);

/** Returns how many lines to ask for after a read of `lines` was cut; 0 if no read can get further. */
const linesAfterCut = (log: string, lines: number): number => {
  const fitting = log.split('\n').length - 1;
  const endsInHugeLine = log.lastIndexOf('\n') < log.length / 2;
  if (!endsInHugeLine) return Math.min(lines - 1, Math.ceil(MARGIN * fitting));
  // The log may be shorter than was asked for, and then fewer lines follow the huge one.
  return Math.min(lines - fitting - 1, Math.ceil(lines / 6));
};

/**
 * Reads the end of a log. The kubelet goes back `lines` lines and then stops at `bytes`, so a tail of long lines lacks the
 * newest ones, which say why a program failed. Such a tail is read again with as many lines as fit.
 */
const readTail = async (
  cluster: Requester,
  from: LogPlace,
  limits: Tail,
  query: Readonly<Record<string, string>> = {},
): Promise<{ readonly log: string | null; readonly isShortened: boolean }> => {
  const limitBytes = String(limits.bytes);
  let { lines } = limits;
  let longest: string | undefined;
  for (let rereads = 0; ; rereads += 1) {
    const log = await read(cluster, from, { ...query, limitBytes, tailLines: String(lines) });
    const isCut = log !== null && Buffer.byteLength(log) >= limits.bytes;
    if (!isCut) return { log, isShortened: rereads > 0 };
    // A read that ends in the same huge line as the one before has only lost the lines in front of it.
    if (longest === undefined || lastLineStart(longest) !== lastLineStart(log)) longest = log;
    lines = linesAfterCut(log, lines);
    if (lines === 0 || rereads === MAX_REREADS) return { log: longest, isShortened: rereads > 0 };
  }
};

/**
 * Reads the last 200 lines of a container's log, and masks them.
 * @throws ApiError: 403 without `get pods/log`, 400 if there is no such run
 */
export const readLogEnd = async (cluster: Requester, from: LogPlace): Promise<readonly string[]> =>
  maskedLines((await readTail(cluster, from, { lines: 200, bytes: 1_048_576 })).log ?? '');

/** Reads a part of a log with the node's timestamps. It is not masked. @throws also if the log is gone, with `code` 410 */
export const readLogPart = async (
  cluster: Requester,
  from: LogRequest,
  tail: Tail = LOG_PART,
): Promise<string> => {
  const query = { timestamps: 'true' };
  const readSince = (sinceMs: number) =>
    read(cluster, from, {
      ...query,
      limitBytes: String(LOG_PART.bytes),
      sinceTime: new Date(sinceMs).toISOString(),
    });
  const { log, isShortened } =
    from.sinceMs === undefined
      ? await readTail(cluster, from, tail, query)
      : { log: await readSince(from.sinceMs), isShortened: false };
  if (log === null)
    throw Object.assign(new Error(`the node no longer has the log of pod ${from.pod}`), {
      code: 410,
    });
  return isShortened ? EARLIER_LINES + log : log;
};
