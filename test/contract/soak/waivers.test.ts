// SPDX-License-Identifier: Apache-2.0
// Episodes of `npm run soak -- --waivers`, and a planted bug for its oracle.
import { expect, it } from 'vitest';
import { WAIVABLE_REASONS } from '../../../src/base/domain/reasons/approval.ts';
import { badReplica } from '../../soak/backends/events.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { badUpgrade, runTimeFault } from '../../soak/edge/events.ts';
import { examine, failuresOf } from '../../soak/examine.ts';
import { type Choice, waiverEpisode } from '../../soak/waivers/draw.ts';
import { intended } from '../../soak/waivers/events.ts';

/** The seed has Prometheus, two replicas without probes, and a checksum. */
const episodeOf = (choice: Choice) => ({
  ...waiverEpisode(3, choice),
  waive: WAIVABLE_REASONS,
  approverS: null,
});

it.each<[string, Choice]>([
  ['UndoesDeploy,NotSideBySide', [badUpgrade, 'failing-setting']],
  ['TrialRestart', [badReplica, 'frozen']],
  ['RaisesMemory', [runTimeFault, 'outgrown-limit']],
])('heals alone with %s', async (about, choice) => {
  const { findings } = await examine(episodeOf(choice));
  expect(findings).toMatchObject([{ about, result: 'passed' }, { result: 'passed' }]);
});

it('asks before it takes back a setting with which the new pods serve in part', async () => {
  const { recorder } = await examine(episodeOf([intended, 'new-format']));
  expect(recorder.records.at(-1)?.object.spec.approvalCase?.reasons).toContain('SettingInUse');
});

it('asks before it ends a maintenance, and the oracle notices if it does not', async () => {
  const episode = episodeOf([intended, 'maintenance']);
  const { recorder } = await examine(episode);
  expect(recorder.records.at(-1)?.object.spec.approvalCase?.reasons).toEqual([
    'MayBeIntended',
    'UndoesDeploy',
    'NotSideBySide',
  ]);
  // The operator then sees an ordinary setting.
  const hidden = (reply: Json): Json =>
    JSON.parse(JSON.stringify(reply).replaceAll('maintenance: true', 'retries: 0'));
  const watch = ({ cluster: { server } }: Json) => {
    const maps = { group: '', resource: 'configmaps' };
    for (const { metadata, data } of server.peek(maps))
      if (JSON.stringify(data).includes('maintenance'))
        server.update(maps, metadata, (map: Json) => Object.assign(map.data, hidden(data)));
  };
  expect(failuresOf(await examine(episode, { watch }))).toMatchObject([
    { about: 'UndoesDeploy,NotSideBySide' },
  ]);
});
