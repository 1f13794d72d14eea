// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { drawLeak } from '../../soak/draw-memory.ts';
import { type Examined, examine } from '../../soak/examine.ts';
import { noKillBesideSpare } from '../../soak/oracles/spare.ts';

const resultsOf = ({ findings }: Examined) =>
  new Set(
    findings.filter(({ oracle }) => oracle === noKillBesideSpare.name).map(({ result }) => result),
  );

const losesEvictions = (request: ApiRequest): ApiRequest =>
  request.subresource === 'eviction' ? { ...request, dryRun: true } : request;

it('lets no sawtooth die beside its spare, and the oracle catches an eviction that is lost', async () => {
  // One of its four pods collects garbage in step with the scrapes.
  const episode = { ...drawLeak(917_400_059), seconds: 1_130 };
  expect(resultsOf(await examine(episode))).toEqual(new Set(['passed']));
  expect(resultsOf(await examine(episode, { tamper: losesEvictions }))).toContain('failed');
});
