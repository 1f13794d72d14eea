// SPDX-License-Identifier: Apache-2.0
// The shop of the scenarios `rollout`, `cascade`, `config` and `trial`, and what its customers see.
import { join } from 'node:path';
import { IMAGES } from '../test/rig/cascade/images.ts';
import { Shop } from '../test/rig/cascade/shop.ts';
import { apply } from '../test/rig/operator/objects.ts';
import type { Check } from './check.ts';
import type { Narrator } from './narrator.ts';
import type { Policy } from './scenario.ts';
import type { Stage } from './stage.ts';

export const [NAMESPACE, POLICY] = ['shop', 'shop'];
export const SHOP =
  'A shop of five services sends OpenTelemetry traces. Requests go from frontend through checkout and orders to inventory, and to catalog.';
export const SHORT_VERIFY = { verify: { initialDelay: '15s', window: '30s', interval: '5s' } };
/** Some 75 s of requests: a baseline takes 45 s, and a template that lasted under a minute is not rolled back to. */
const BASELINE_REQUESTS = 750;
const RECENT_REQUESTS = 50;

const failedOf = (answers: readonly number[]): number =>
  answers.filter((status) => status !== 200).length;

export const traffic = ({ answers }: Shop): string => {
  const recent = answers.slice(-RECENT_REQUESTS);
  return `${failedOf(recent)} of the last ${recent.length} requests failed`;
};

/** @param answers the HTTP status of each request since the fault */
export const recovered = (answers: readonly number[]): Check => {
  const recent = answers.slice(-RECENT_REQUESTS);
  return {
    claim: 'requests failed, and succeed again',
    hasPassed: failedOf(answers) > 0 && failedOf(recent) === 0,
    detail: `${failedOf(answers)} of ${answers.length} failed, ${failedOf(recent)} of the last ${recent.length}`,
  };
};

export const learnBaseline = async ({ cluster }: Stage, shop: Shop, narrator: Narrator) => {
  await narrator.progress(
    'homeostat',
    () => `learns the normal behaviour: ${shop.answers.length} of ${BASELINE_REQUESTS} requests`,
    cluster.waitFor(
      'the shop has served its baseline',
      () => shop.answers.length >= BASELINE_REQUESTS,
    ),
  );
  narrator.say('app', traffic(shop));
};

/** Deploys the shop and the policy, and sends requests until `stop`. */
export const startShop = async (
  stage: Stage,
  policy: Policy,
  { hasSettingsInEnv = false, hasLogin = false } = {},
) => {
  await stage.addProgram(
    IMAGES.service,
    join(import.meta.dirname, '../test/rig/cascade/program.ts'),
  );
  const shop = new Shop(stage.cluster, NAMESPACE, stage.endpoint, {
    hasDatabase: false,
    hasSettingsInEnv,
    hasLogin,
  });
  await shop.build();
  await apply(stage.cluster, [policy]);
  const serving = shop.serve(1);
  const stop = () => {
    shop.close();
    return serving;
  };
  return { shop, stop };
};
