// SPDX-License-Identifier: Apache-2.0
/** What every registered action must hold, whatever it does. */
import { existsSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { traitsOf } from '../../src/base/domain/actions/action-traits.ts';
import type { ApiRequest } from '../../src/base/domain/cluster/cluster.ts';
import { BudgetLedger } from '../../src/control/change/budget-ledger.ts';
import { actions } from '../../src/control/healing/actions/index.ts';
import type {
  Action,
  ActionFacts,
  Intent,
  RbacRule,
} from '../../src/control/healing/execute/action.ts';
import type { ExecutionPorts } from '../../src/control/healing/execute/executor-ports.ts';
import { gather } from '../../src/control/healing/execute/gather/gather.ts';
import type { ModelObject } from '../../src/offline/simulate/api-server.ts';
import { rbac } from '../../src/operator/rbac.ts';
import { folderOf } from '../../tools/generate/reference-actions.ts';
import { isWrite } from '../model/fault-port.ts';
import { settle } from '../model/history.ts';
import { ModelLeadership } from '../model/lease.ts';
import { OperatorProcess } from '../model/operator-process.ts';
import { livenessViolations, safetyViolations } from '../model/oracles.ts';
import { Shop } from '../model/shop.ts';

/** Lets everything pass: what an action does must hold whatever the guards would have said. */
const evaluate = () => null;

const factsIn = async (shop: Shop, action: Action): Promise<ActionFacts> => {
  const ports: ExecutionPorts = {
    cluster: shop.server.portFor('reader'),
    analysis: shop.analysis,
    clock: shop.clock,
    leadership: new ModelLeadership(shop.clock, 'reader', 1),
    metrics: shop.metrics,
    ledger: new BudgetLedger({ cluster: shop.server.portFor('reader'), clock: shop.clock }),
  };
  const options = { operatorNamespace: 'o', operatorMaxMode: 'Auto', writeDeadlineMs: 1 } as const;
  const question = { plan: shop.plan(), recordName: null, action };
  const { preview } = await gather(question, ports, options);
  const { actFacts } = preview;
  if (actFacts.kind === 'unknown') throw new Error(actFacts.missing);
  return actFacts.value;
};

/** Sends the requests of an action, as the protocol does, to a shop of its own. */
class Hand {
  readonly shop: Shop;
  readonly action: Action;
  readonly facts: ActionFacts;

  private constructor(shop: Shop, action: Action, facts: ActionFacts) {
    this.shop = shop;
    this.action = action;
    this.facts = facts;
  }

  static async over(action: Action): Promise<Hand> {
    const shop = await Shop.open({ action });
    return new Hand(shop, action, await factsIn(shop, action));
  }

  #request(intent: Intent, preconditions = intent.preconditions, dryRun = false): ApiRequest {
    const { target, workload } = this.facts;
    const { namespace, name } = target;
    const of = { namespace, name, workload: workload.ref };
    return this.action.request(intent, of, { preconditions, dryRun });
  }

  /** What the intent changes, as it is now; `null`: it is gone. */
  object(intent: Intent): ModelObject | null {
    const { group, resource, namespace = '', name = '' } = this.#request(intent);
    return this.shop.server.find({ group, resource }, { namespace, name }) ?? null;
  }

  async send(intent: Intent, dryRun = false): Promise<void> {
    const { uid, resourceVersion } = this.object(intent)?.metadata ?? intent.preconditions;
    const request = this.#request(intent, { uid, resourceVersion }, dryRun);
    expect(this.shop.server.handle('hand', request).status).toBeLessThan(300);
    if (!dryRun) await this.shop.clock.advance(10_000);
  }
}

const covers = ({ apiGroups, resources, verbs }: RbacRule, request: ApiRequest): boolean => {
  const { group, resource, subresource, verb } = request;
  const full = subresource === undefined ? resource : `${resource}/${subresource}`;
  return apiGroups.includes(group) && resources.includes(full) && verbs.includes(verb);
};

const own = ({ metadata, spec }: ModelObject) => {
  const { labels = {}, annotations = {}, ownerReferences } = metadata;
  return { labels, annotations, ownerReferences, spec };
};

describe('the registry of actions', () => {
  it('is not empty, sorted, and without repeated ids', () => {
    const ids: readonly string[] = actions.map(({ id }) => id);
    expect(ids.length).toBeGreaterThan(0);
    expect(ids).toEqual([...new Set(ids)].sort());
  });

  it.each(actions.map(({ id }) => id))('has a folder and a test for %s', (id) => {
    const root = new URL('../../', import.meta.url);
    const place = folderOf(id);
    expect(existsSync(new URL(`src/${place}/action.ts`, root))).toBe(true);
    expect(existsSync(new URL(`test/unit/${place}/action.test.ts`, root))).toBe(true);
  });
});

// A revert needs a change that the operator has observed: see loop/revert.test.ts. A runbook needs a rule: see loop/rules.test.ts.
const ofPods = (actions as readonly Action[]).filter(
  ({ withValues, creates }) => (withValues ?? creates) === undefined,
);

describe.each(ofPods.map((action) => [action.id, action] as const))('%s', (_, action) => {
  let hand: Hand;
  beforeAll(async () => {
    hand = await Hand.over(action);
  });

  it('takes an empty field, adds nothing to it, and says in the CRD what it does', () => {
    const parsed = action.params.parse({});
    expect(parsed).toEqual({});
    expect(action.params.parse(JSON.parse(JSON.stringify(parsed)))).toEqual(parsed);
    expect(action.params.description).toMatch(/\S/);
    expect(action.title).toMatch(/^[A-Z].*\.$/);
  });

  it('asks questions, each with a reason', () => {
    for (const { title } of action.preconditions) expect(title).toMatch(/^[A-Z].*\?$/);
  });

  it('predicts the present state first, and then what it passes through', () => {
    const [present, ...later] = action.predict(hand.facts);
    expect(present?.pods).toEqual(hand.facts.peers);
    expect(later.length).toBeGreaterThan(0);
  });

  it('counts its writes from 0, and says the same for the same facts', () => {
    const intents = action.intents(hand.facts);
    expect(intents.map(({ seq }) => seq)).toEqual(intents.map((__, index) => index));
    expect(intents.length).toBeGreaterThan(0);
    expect(action.intents(structuredClone(hand.facts))).toEqual(intents);
  });

  it('changes nothing in a dry run', async () => {
    const [first] = action.intents(hand.facts);
    const before = hand.object(first!);
    await hand.send(first!, true);
    expect(hand.object(first!)).toEqual(before);
  });

  it('knows of each write whether it is done, and takes back what can be', async () => {
    const fresh = await Hand.over(action);
    const { undo } = action;
    const back = undo.intents?.(fresh.facts) ?? [];
    const intents = action.intents(fresh.facts);
    const before = intents.map((intent) => fresh.object(intent));
    for (const intent of intents) {
      expect(action.probe(intent, fresh.object(intent))).toBe('notDone');
      await fresh.send(intent);
      expect(action.probe(intent, fresh.object(intent))).toBe('done');
    }
    expect(undo.reason).toMatch(/^[A-Z].*\.$/);
    for (const intent of back.toSorted((a, b) => b.seq - a.seq)) {
      const touched = fresh.object(intent);
      // What a later write has ended cannot be restored.
      if (touched === null) continue;
      expect(action.probe(intent, touched)).toBe('notDone');
      await fresh.send(intent);
      const restored = fresh.object(intent)!;
      expect(action.probe(intent, restored)).toBe('done');
      expect(own(restored)).toEqual(own(before[intent.seq]!));
    }
  });

  it('is carried out to an end, with the rights that it names', async () => {
    const shop = await Shop.open({
      action,
      ...(traitsOf(action.id).role === 'Trial' && { mode: 'Approve' }),
    });
    const process = await OperatorProcess.start(shop, 'operator', { ports: { evaluate } });
    await settle(shop);
    process.kill();
    expect(safetyViolations(shop)).toEqual([]);
    expect(livenessViolations(shop)).toEqual([]);
    const calls = shop.server.audit
      .filter(({ user }) => user === 'operator')
      .map(({ request }) => request);
    const granted = [...rbac.watched, ...rbac.cluster, ...rbac.rollback, ...rbac.nodeMetrics];
    const named = [...action.rbac, ...(action.rbacOnRequest ?? [])];
    expect(calls.filter((call) => !granted.some((rule) => covers(rule, call)))).toEqual([]);
    const writes = calls.filter((call) => isWrite(call) && call.group !== 'homeostat.dev');
    expect(writes.length).toBeGreaterThan(0);
    expect(writes.filter((call) => !named.some((rule) => covers(rule, call)))).toEqual([]);
  });
});
