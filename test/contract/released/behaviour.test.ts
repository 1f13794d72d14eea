// SPDX-License-Identifier: Apache-2.0
// The examples and how-tos of each release do what they did with the code of that release.
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { RELEASES, releasedTexts } from '../../fixtures/released/read-released.ts';
import { IS_LONG } from '../../length.ts';
import { loadCheckout } from './behaviour/checkout.ts';
import { type Replay, SITUATIONS } from './behaviour/situations.ts';

const checkout = await loadCheckout(join(import.meta.dirname, '../../..'));

/** Most inputs are the same in several releases. */
const results = new Map<string, Promise<string>>();
const resultOf = ({ situation, input }: Replay): Promise<string> => {
  const key = JSON.stringify([situation, input]);
  if (!results.has(key)) results.set(key, SITUATIONS[situation](checkout, input));
  return results.get(key)!;
};

/** What was changed on purpose. An entry here needs an upgrade note in the changelog. */
const upgraded = (release: string, replay: Replay): Replay => {
  const { situation, input } = replay;
  if (release === '4ff5a61' && input.mode === 'Observe')
    return { ...replay, result: replay.result.replace('no Incident', 'no action: Detected') };
  if (release === '3cc8642' && situation === 'verify')
    return { ...replay, input: { ...input, flags: [...input.flags, '--allow-absent-workloads'] } };
  if (release === 'd81a48d' && input.git === 'Suspend')
    return { ...replay, input: { ...input, requireRecognizableFix: true } };
  return replay;
};

/** Leaks take the most time, and each policy in DryRun is also replayed in Auto. */
const isShort = ({ situation, input, source }: Replay): boolean =>
  situation !== 'leak' || input.mode !== 'DryRun' || source.endsWith('many-namespaces.yaml');

describe.each(RELEASES)('what users of %s copied', (release) => {
  const replays = releasedTexts(release, 'behaviour.jsonl')[0]!
    .trim()
    .split('\n')
    .map((line) => upgraded(release, JSON.parse(line)))
    .filter((each) => IS_LONG || isShort(each));

  it.each(replays.map((each) => [each.source, each.situation, each] as const))(
    '%s: %s, case %$',
    async (_source, _situation, replay) => {
      expect(await resultOf(replay)).toBe(replay.result);
    },
  );
});
