// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { isActedOn } from '../../../bench/rca/case.ts';
import { FAULTS, type Fault, Shop, type ShopOptions } from '../../../bench/rca/shop.ts';

const GROSS = { share: 1, delayMs: 600 };

/** s0 calls s1 and s3, s1 calls s2; healthy for 90 s. */
const settled = async (options: ShopOptions = {}): Promise<Shop> => {
  const shop = new Shop(1, { size: 4, perSecond: 3, ...options });
  for (const [index, callees] of [[3, 1], [2], [], []].entries()) {
    const calls = callees.map((callee) => ({ service: shop.services[callee]!, chance: 1 }));
    shop.services[index]!.callees.splice(0, 4, ...calls);
  }
  await shop.run(90_000);
  return shop;
};

const named = ({ stage }: Shop): string[] =>
  stage
    .disturbances()
    .filter(isActedOn)
    .map(({ suspects: [{ party, kind }] }) => `${party.name} ${kind}`)
    .sort();

describe('the diagnosis of a shop', () => {
  it.each(Object.keys(FAULTS).filter((each) => each !== 'skips') as Fault[])(
    'names %s within a minute, and ends within a minute of it',
    async (fault) => {
      const shop = await settled();
      const { stage, services } = shop;
      expect(stage.disturbances()).toEqual([]);
      const onsetMs = stage.nowMs;
      const root = shop.inject(fault, services[2]!, GROSS);
      // A process counts as frozen once it has missed an export of its metrics.
      await shop.run(fault === 'frozen' ? 90_000 : 60_000);
      expect(named(shop)).toEqual([`${root} ${FAULTS[fault]}`]);
      const [found] = stage.disturbances();
      expect(JSON.parse(JSON.stringify(found))).toEqual(found);
      expect(Math.abs(found!.onsetMs - onsetMs)).toBeLessThan(10_000);
      expect(
        found!.victims.map(({ party, through }) => `${party.name}<${through}`).slice(-2),
      ).toEqual(['s1<s2', 's0<s1']);
      expect(found!.suspects[0].signs.flatMap(({ traceIds }) => traceIds)[0]).toMatch(
        /^[0-9a-f]{32}$/,
      );
      services[2]!.fault = null;
      await shop.run(60_000);
      // Two samples of the CPU do not prove that the throttling is over.
      expect(stage.disturbances().map(({ doubt }) => doubt)).toEqual(
        fault === 'throttled' ? ['it seems to be recovering'] : [],
      );
    },
  );

  it('names the cause with a tenth of the traces', async () => {
    const shop = await settled({ sampling: 0.1, perSecond: 6 });
    shop.inject('errors', shop.services[2]!, GROSS);
    await shop.run(90_000);
    expect(named(shop)).toEqual(['s2 Code']);
  });

  it('tells of a missing step from which nobody suffers, and doubts it', async () => {
    const shop = await settled();
    shop.inject('skips', shop.services[2]!, GROSS);
    await shop.run(60_000);
    expect(shop.stage.disturbances()).toMatchObject([
      {
        doubt: 'no service is seen to be affected by it',
        suspects: { 0: { party: { name: 's2' } } },
      },
    ]);
  });

  it('keeps two faults apart', async () => {
    const shop = await settled();
    shop.inject('errors', shop.services[2]!, GROSS);
    shop.inject('query', shop.services[3]!, GROSS);
    await shop.run(60_000);
    expect(named(shop)).toEqual(['s2 Code', 's3-db SlowQuery']);
  });

  it('blames the release that a slow statement came with, not the database', async () => {
    const shop = await settled();
    shop.rollOut(shop.services[2]!);
    shop.inject('query', shop.services[2]!, GROSS);
    await shop.run(60_000);
    expect(named(shop)).toEqual(['s2 Rollout']);
  });

  it('names the one bad replica', async () => {
    const shop = await settled();
    const service = shop.services.find(({ pods }) => pods.length > 1)!;
    shop.inject('replica', service, GROSS);
    await shop.run(60_000);
    expect(shop.stage.disturbances()[0]?.suspects[0].podUid).toBe(service.pods[0]);
  });

  it("blames neither a victim's rollout nor one after the onset", async () => {
    const shop = await settled();
    shop.rollOut(shop.services[1]!);
    shop.inject('errors', shop.services[2]!, GROSS);
    await shop.run(20_000);
    shop.rollOut(shop.services[2]!);
    await shop.run(40_000);
    expect(named(shop)).toEqual(['s2 Code']);
  });

  it.each([
    ['query', 2, 's2-db SlowQuery'],
    ['errors', 2, 's2 Code'],
    ['down', 1, 's2 Silent'],
  ] as const)(
    'does not blame a release that served well before %s began',
    async (fault, released, cause) => {
      const shop = await settled();
      shop.rollOut(shop.services[released]!);
      await shop.run(40_000);
      shop.inject(fault, shop.services[2]!, GROSS);
      await shop.run(60_000);
      expect(named(shop)).toEqual([cause]);
    },
  );

  it('blames no rollout for what the old pods show', async () => {
    const shop = await settled();
    shop.stage.pod(
      { service: 's2', pod: 'canary' },
      { templateHash: 'next', podCreatedAtMs: shop.stage.nowMs },
    );
    shop.inject('errors', shop.services[2]!, GROSS);
    await shop.run(60_000);
    expect(named(shop)).toEqual(['s2 Code']);
  });

  it('blames the loss of a replica for slowness', async () => {
    const shop = await settled();
    await shop.run(60_000);
    const service = shop.services.find(({ pods }) => pods.length > 1)!;
    shop.stage.engine.apply([{ kind: 'delete', podUid: service.pods.pop()! }]);
    shop.inject('slow', service, GROSS);
    await shop.run(60_000);
    expect(named(shop)).toEqual([`${service.name} Scaling`]);
  });

  it('takes neither a gap in all telemetry nor three times the load for a fault', async () => {
    const shop = await settled();
    await shop.stage.until(shop.stage.nowMs + 120_000);
    expect(shop.stage.disturbances()).toEqual([]);
    shop.perSecond *= 3;
    await shop.run(60_000);
    expect(shop.stage.disturbances()).toEqual([]);
  });
});
