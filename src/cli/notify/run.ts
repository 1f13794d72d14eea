// SPDX-License-Identifier: Apache-2.0
import type { SampleResult } from '../../base/domain/messages/sample-report.ts';
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT, type ExitCode, Failure } from '../exit.ts';
import { askEachShard, type PodReply } from '../operator-pages.ts';
import type { Page } from '../page.ts';
import type { Subcommand } from '../subcommand.ts';

/** What one receiver answered to one shard. */
type Row = SampleResult & { readonly shard?: string };

const RESULTS: readonly Row['result'][] = ['Accepted', 'Failed', 'Skipped'];

const rowsOf = ({ page, shard }: PodReply): readonly Row[] =>
  listAt(page, 'receivers').map((each) => ({
    ...(shard !== undefined && { shard }),
    name: textAt(each, 'name'),
    format: textAt(each, 'format'),
    result: RESULTS.find((result) => result === textAt(each, 'result')) ?? 'Failed',
    message: textAt(each, 'message'),
  }));

const problemOf = ({ page, shard, problem, grant }: PodReply): string => {
  if (problem !== undefined)
    return `the operator cannot be asked: ${[problem, grant].filter(Boolean).join(': ')}`;
  const own = textAt(page, 'problem');
  return own && shard ? `shard ${shard}: ${own}` : own;
};

const codeOf = (
  replies: readonly PodReply[],
  rows: readonly Row[],
  problems: readonly string[],
): ExitCode => {
  if (replies.some(({ problem }) => problem !== undefined)) return EXIT.unreachable;
  const isFine =
    problems.length === 0 && rows.length > 0 && rows.every(({ result }) => result === 'Accepted');
  return isFine ? EXIT.fine : EXIT.finding;
};

const print = (page: Page, rows: readonly Row[], problems: readonly string[]): void => {
  const isSharded = rows.some(({ shard }) => shard !== undefined);
  const cells = rows.map(({ shard = '', name, format, result, message }) => [
    ...(isSharded ? [shard] : []),
    name,
    format,
    result === 'Accepted' ? { good: result } : { bad: result },
    message,
  ]);
  if (rows.length > 0)
    page.table([...(isSharded ? ['SHARD'] : []), 'RECEIVER', 'FORMAT', 'RESULT', 'ANSWER'], cells);
  for (const problem of problems) page.line({ bad: 'Error: ' }, problem);
  if (rows.some(({ format, result }) => format === 'teams' && result === 'Accepted'))
    page.beside(
      0,
      [],
      'Teams accepts a card before its workflow runs: check that it has arrived in the channel.',
    );
};

export const runNotify: Subcommand['run'] = async (asked) => {
  const { test, receiver, operator = DEFAULT_PLACE } = asked.options;
  if (test !== true)
    throw new Failure(
      EXIT.usage,
      `nothing was sent: to send a sample to each receiver, run ${asked.program} notify --test`,
    );
  const query =
    receiver === undefined ? '' : `?${new URLSearchParams({ receiver: String(receiver) })}`;
  const request = { path: `/notifications/test${query}`, leader: '' };
  const replies = await askEachShard(await asked.cluster(), String(operator), request);
  const receivers = replies.flatMap(rowsOf);
  const problems = [...new Set(replies.map(problemOf))].filter(Boolean);
  return {
    data: { receivers, problems },
    code: codeOf(replies, receivers, problems),
    print: (page) => print(page, receivers, problems),
  };
};
