// SPDX-License-Identifier: Apache-2.0
import { isDeepStrictEqual } from 'node:util';
import { NAMESPACE } from '../episode.ts';
import { NEIGHBOR } from '../neighbor/noise.ts';
import type { Played } from '../play.ts';
import type { Version } from '../record.ts';
import { type Check, type Oracle, timeOf } from './oracle.ts';

/** As a field, and in the note of a step. */
const RESOURCE_VERSION = /(resourceVersion(?: |":"))\d+/g;
const SHARE_REASONS = ['ShareExceeded', 'TracesSampled'];

type Written = Version<{ readonly metadata: { readonly name: string } }>;

const textOf = (written: unknown): string =>
  JSON.stringify(written).replace(RESOURCE_VERSION, '$1');

/**
 * Different objects are written concurrently, so their order within a second means nothing. Neither does a write that
 * leaves an object as it was.
 */
const byName = (versions: readonly Written[]) =>
  Object.fromEntries(
    [...Map.groupBy(versions, ({ object }) => object.metadata.name)].map(([name, own]) => [
      name,
      own.filter(({ object }, at) => at === 0 || textOf(object) !== textOf(own[at - 1]!.object)),
    ]),
  );

/**
 * Every version of the team's Incidents and HealingActions, and its notifications, each with its time. A resourceVersion
 * also counts the writes to other objects that come first within a second.
 */
export const writtenIn = ({ recorder: { incidents, records, messages } }: Played): unknown =>
  JSON.parse(textOf({ incidents: byName(incidents), records: byName(records), messages }));

/** Describes the first place in which two values differ. */
export const differenceOf = (alone: unknown, beside: unknown, path: string): string => {
  if (Object(alone) !== alone || Object(beside) !== beside)
    return `${path} is ${JSON.stringify(alone)?.slice(0, 400)} alone, and ${JSON.stringify(beside)?.slice(0, 400)} beside the neighbor`;
  const [one, other] = [alone, beside] as [Record<string, unknown>, Record<string, unknown>];
  const key =
    Object.keys({ ...one, ...other }).find((each) => !isDeepStrictEqual(one[each], other[each])) ??
    '';
  const time = typeof one['atS'] === 'number' ? ` (${timeOf(one['atS'])})` : '';
  return differenceOf(one[key], other[key], `${path}${time}.${key}`);
};

const checkOf = (about: string, problem: string | false | undefined): Check => ({
  about,
  result: problem ? 'failed' : 'passed',
  message: problem || '',
});

/**
 * Beside an unrelated, noisy team the operator writes exactly the same about this team, and no text of the other. Only
 * the team that exceeds its share is told so.
 */
export const isolated: Oracle = {
  name: 'Isolated',
  share: 1,
  isStrict: true,
  check: (run) => {
    const { beside, episode } = run;
    if (beside === undefined || episode.neighbor === undefined) return [];
    const { shard, noises } = episode.neighbor;
    const [alone, written] = [writtenIn(run), writtenIn(beside)];
    const { reasons } = beside.neighbor;
    const floods = {
      ShareExceeded: noises.includes('names'),
      TracesSampled: noises.includes('spans'),
    };
    const blamed = SHARE_REASONS.find((each) => reasons.get(NAMESPACE)?.has(each));
    const [untold] =
      Object.entries(floods).find(
        ([reason, isDue]) => isDue && !reasons.get(NEIGHBOR)?.has(reason),
      ) ?? [];
    const error = [...beside.recorder.complaints.keys()].find(
      (each) => !run.recorder.complaints.has(each),
    );
    return [
      checkOf(
        `${shard} shard`,
        !isDeepStrictEqual(alone, written) && differenceOf(alone, written, 'written'),
      ),
      checkOf(
        'text',
        new RegExp(`.{0,200}${NEIGHBOR}.{0,200}`, 'i').exec(JSON.stringify(written))?.[0],
      ),
      checkOf('errors', error),
      checkOf('told', blamed && `the policy of ${NAMESPACE} has had the reason ${blamed}`),
      ...(shard === 'same'
        ? [checkOf('told', untold && `the neighbor's policy never had the reason ${untold}`)]
        : []),
    ];
  },
};
