// SPDX-License-Identifier: Apache-2.0
import type { Defect, ServiceName } from './services.ts';
import { CREATE_INDEX, type Shop } from './shop.ts';

/** How long a fault of a series lasts. */
export const FAULT_MS = 45_000;

/** Something that goes wrong in a shop, and the truth about it. */
export interface Fault {
  readonly kind: string;
  /** The Deployment where it lies. */
  readonly root: ServiceName | 'postgres';
  /** True: a rollout of the root brought it, so a rollback heals it. */
  readonly isOfRollout: boolean;
  /** Gets a harmless rollout at the same time. */
  readonly decoy?: ServiceName;
  begin(shop: Shop): Promise<unknown>;
  /** Missing: it ends by itself. */
  end?(shop: Shop): Promise<unknown>;
}

const running = (kind: string, root: ServiceName, defect: Defect): Fault => ({
  kind,
  root,
  isOfRollout: false,
  begin: (shop) => shop.afflict(root, defect),
  end: (shop) => shop.afflict(root, {}),
});

/** A fault that a release brings. */
export const released = (kind: string, root: ServiceName, defect: Defect): Fault => ({
  kind,
  root,
  isOfRollout: true,
  begin: (shop) => shop.release(root, defect),
  end: (shop) => shop.kubectl('rollout', 'undo', `deploy/${root}`),
});

const scaledAway = (root: ServiceName): Fault => ({
  kind: 'scaledToZero',
  root,
  isOfRollout: false,
  begin: (shop) => shop.kubectl('scale', `deploy/${root}`, '--replicas=0'),
  end: (shop) => shop.kubectl('scale', `deploy/${root}`, '--replicas=1'),
});

const withDecoy = (decoy: ServiceName, fault: Fault): Fault => ({
  ...fault,
  decoy,
  begin: (shop) => shop.release(decoy, {}).then(() => fault.begin(shop)),
});

const lockedTable: Fault = {
  kind: 'lockedTable',
  root: 'postgres',
  isOfRollout: false,
  begin: (shop) => shop.sql(`BEGIN; LOCK stock; SELECT pg_sleep(${FAULT_MS / 1_000}); COMMIT`),
};

/** Each has an example policy, a page and a recording of its name. */
export const SCENARIOS = {
  cascade: released('exhaustedPool', 'inventory', { asksSupplier: true }),
  'slow-query': {
    kind: 'droppedIndex',
    root: 'postgres',
    isOfRollout: false,
    begin: (shop) => shop.sql('DROP INDEX stock_by_sku'),
    end: (shop) => shop.sql(CREATE_INDEX),
  },
  'bad-rollout': released('errors', 'checkout', { failing: 0.3 }),
} as const satisfies Record<string, Fault>;

/** Is only played live: the edit is read from the API server. */
export const BAD_SETTING: Fault = {
  kind: 'errors',
  root: 'orders',
  isOfRollout: false,
  begin: (shop) => shop.configure('orders', { failing: 0.4 }),
  end: (shop) => shop.configure('orders', {}),
};

/** Twenty faults in four shops, one after the other. */
export const SERIES: Readonly<Record<string, readonly Fault[]>> = {
  'faults-1': [
    running('slowWork', 'orders', { workMs: 200 }),
    running('errors', 'catalog', { failing: 0.25 }),
    released('repeatedCall', 'inventory', { repeats: 25 }),
    running('slowLink', 'checkout', { linkMs: 250 }),
    lockedTable,
  ],
  'faults-2': [
    running('errors', 'inventory', { failing: 0.4 }),
    SCENARIOS['slow-query'],
    running('slowWork', 'frontend', { workMs: 150 }),
    released('crashLoop', 'orders', { crashesAfterMs: 6_000 }),
    withDecoy('checkout', running('slowWork', 'catalog', { workMs: 120 })),
  ],
  'faults-3': [
    running('slowLink', 'inventory', { linkMs: 150 }),
    released('slowWork', 'checkout', { workMs: 300 }),
    running('frozen', 'catalog', { frozenMs: FAULT_MS }),
    withDecoy('frontend', running('errors', 'orders', { failing: 0.15 })),
    SCENARIOS.cascade,
  ],
  'faults-4': [
    released('errors', 'frontend', { failing: 0.2 }),
    scaledAway('orders'),
    running('slowWork', 'inventory', { workMs: 1_500 }),
    running('errors', 'checkout', { failing: 0.1 }),
    released('repeatedCall', 'orders', { repeats: 5 }),
  ],
};
