// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ClusterAddresses } from '../../../../src/analysis/graph/cluster-addresses.ts';
import { NodeTable } from '../../../../src/analysis/graph/node-table.ts';
import { PodAddresses } from '../../../../src/analysis/graph/pod-addresses.ts';
import { type ServiceFacts, serviceKey } from '../../../../src/base/domain/cluster/entity.ts';
import { podDelta, serviceDelta } from '../../../fixtures/traces/cluster-objects.ts';

type Labels = Readonly<Record<string, string>>;

/** A pod with all services that ever spoke for it. */
interface ModelPod {
  readonly uid: string;
  readonly namespace: string;
  readonly workload: string;
  readonly ip: string;
  readonly labels: Labels;
  readonly speakers: ReadonlySet<string>;
}

const NAMESPACES = ['a', 'b'];
const UIDS = ['0', '1', '2', '3', '4', '5'];
const ipOfPod = (uid: string): string => `10.0.0.${uid}`;
const ipsOfService = (namespace: string, name: string): readonly string[] =>
  name === 'headless' ? [] : [`10.96.${namespace.charCodeAt(0)}.${name.length}`];

/** The resolver under test, with nodes as texts. */
class Resolver {
  readonly #nodes = new NodeTable(1_000);
  readonly #pods = new PodAddresses(this.#nodes);
  readonly #cluster = new ClusterAddresses(this.#nodes, this.#pods);

  put(pod: Omit<ModelPod, 'speakers'>): void {
    this.#pods.apply([podDelta(pod)]);
  }
  removePod(podUid: string): void {
    this.#pods.apply([{ kind: 'delete', podUid }]);
  }
  putService(service: ServiceFacts): void {
    this.#cluster.apply([{ kind: 'upsert', service }]);
  }
  removeService(namespace: string, name: string): void {
    this.#cluster.apply([{ kind: 'delete', service: { namespace, name } }]);
  }
  speak(uid: string, service: string): void {
    const node = { kind: 'service', namespace: '', name: service, system: '' } as const;
    this.#pods.noteService(uid, this.#nodes.id(node));
  }
  #text(id: number): string {
    const { kind, namespace, name } = this.#nodes.get(id);
    return id < 0 ? 'nobody' : `${kind} ${namespace}/${name}`;
  }
  at(ip: string): string {
    return this.#text(this.#cluster.node(ip));
  }
  named(host: string, home: string): string {
    return this.#text(this.#cluster.named(host, home));
  }
}

/** The meaning of it all by brute force: every question looks at every pod and every Service. */
class Oracle {
  readonly pods = new Map<string, ModelPod>();
  readonly services = new Map<string, ServiceFacts>();

  #nodeOf(speakers: readonly string[], { namespace, workload }: ModelPod): string {
    const [only, ...others] = new Set(speakers);
    const isOne = only !== undefined && others.length === 0;
    return isOne ? `service /${only}` : `workload ${namespace}/${workload}`;
  }
  #behind(service: ServiceFacts): string {
    const pods = [...this.pods.values()].filter(
      ({ namespace, labels }) =>
        namespace === service.namespace &&
        Object.entries(service.selector).every(([label, value]) => labels[label] === value),
    );
    const nodes = pods.map((pod) => {
      const same = pods.filter(({ workload }) => workload === pod.workload);
      return this.#nodeOf(
        same.flatMap(({ speakers }) => [...speakers]),
        pod,
      );
    });
    const [only, ...others] = new Set(nodes);
    const isOne = only !== undefined && others.length === 0;
    return isOne ? only : `kubernetes-service ${serviceKey(service)}`;
  }
  at(ip: string): string {
    const pod = [...this.pods.values()].find((each) => each.ip === ip);
    if (pod !== undefined) return this.#nodeOf([...pod.speakers], pod);
    const service = [...this.services.values()].find(({ ips }) => ips.includes(ip));
    return service === undefined ? 'nobody' : this.#behind(service);
  }
  named(namespace: string, name: string): string {
    const service = this.services.get(serviceKey({ namespace, name }));
    return service === undefined ? 'nobody' : this.#behind(service);
  }
}

const SERVICE_NAMES = ['cart', 'headless', 'svc'];
const anyLabels = fc.record({
  app: fc.constantFrom('x', 'y'),
  tier: fc.constantFrom('web', 'db'),
});
const anySelector = fc.oneof(
  anyLabels,
  anyLabels.map(({ app }): Labels => ({ app })),
);
const anyName = fc.record({
  namespace: fc.constantFrom(...NAMESPACES),
  name: fc.constantFrom(...SERVICE_NAMES),
});
const anyUid = fc.constantFrom(...UIDS);

/** One change of the world, made to both. */
type Change = (resolver: Resolver, oracle: Oracle) => void;

const anyChange: fc.Arbitrary<Change> = fc.oneof(
  fc
    .record({
      uid: anyUid,
      namespace: fc.constantFrom(...NAMESPACES),
      workload: fc.constantFrom('one', 'two'),
      labels: anyLabels,
    })
    .map(
      (spec): Change =>
        (resolver, oracle) => {
          const pod = { ...spec, ip: ipOfPod(spec.uid) };
          resolver.put(pod);
          const speakers = oracle.pods.get(pod.uid)?.speakers ?? new Set();
          oracle.pods.set(pod.uid, { ...pod, speakers });
        },
    ),
  anyUid.map(
    (uid): Change =>
      (resolver, oracle) => {
        resolver.removePod(uid);
        oracle.pods.delete(uid);
      },
  ),
  fc.record({ at: anyName, selector: anySelector }).map(
    ({ at, selector }): Change =>
      (resolver, oracle) => {
        const service = { ...at, selector, ips: ipsOfService(at.namespace, at.name) };
        resolver.putService(service);
        oracle.services.set(serviceKey(service), service);
      },
  ),
  anyName.map(
    (at): Change =>
      (resolver, oracle) => {
        resolver.removeService(at.namespace, at.name);
        oracle.services.delete(serviceKey(at));
      },
  ),
  fc.tuple(anyUid, fc.constantFrom('shop', 'mail')).map(([uid, service]): Change => {
    return (resolver, oracle) => {
      resolver.speak(uid, service);
      const pod = oracle.pods.get(uid);
      if (pod === undefined) return;
      oracle.pods.set(uid, { ...pod, speakers: new Set([...pod.speakers, service]) });
    };
  }),
);

const anyChanges = fc.array(anyChange, { maxLength: 40, size: 'max' });

const ADDRESSES = [
  ...UIDS.map(ipOfPod),
  ...NAMESPACES.flatMap((namespace) =>
    SERVICE_NAMES.flatMap((name) => ipsOfService(namespace, name)),
  ),
];

const answersOf = (resolver: Resolver) => [
  ...ADDRESSES.map((ip) => resolver.at(ip)),
  ...NAMESPACES.flatMap((home) => SERVICE_NAMES.map((name) => resolver.named(name, home))),
];

const expectedOf = (oracle: Oracle) => [
  ...ADDRESSES.map((ip) => oracle.at(ip)),
  ...NAMESPACES.flatMap((home) => SERVICE_NAMES.map((name) => oracle.named(home, name))),
];

describe('ClusterAddresses', () => {
  it('says at any time what a look at every pod and Service would say', async () => {
    await fc.assert(
      fc.property(anyChanges, (changes) => {
        const [resolver, oracle] = [new Resolver(), new Oracle()];
        for (const change of changes) {
          change(resolver, oracle);
          expect(answersOf(resolver)).toEqual(expectedOf(oracle));
        }
      }),
      { numRuns: 300 },
    );
  });

  it('says the same after a restart, whatever the order in which objects come again', async () => {
    const anyRun = fc.tuple(anyChanges, fc.iterator(fc.nat(), { minLength: Infinity }));
    await fc.assert(
      fc.property(anyRun, ([changes, order]) => {
        const [resolver, oracle] = [new Resolver(), new Oracle()];
        for (const change of changes) change(resolver, oracle);
        const restarted = new Resolver();
        const replay = [
          ...[...oracle.pods.values()].map((pod) => () => {
            restarted.put(pod);
            for (const service of pod.speakers) restarted.speak(pod.uid, service);
          }),
          ...[...oracle.services.values()].map((service) => () => restarted.putService(service)),
        ];
        const shuffled = replay
          .map((again) => ({ again, at: order.next().value! }))
          .sort((a, b) => a.at - b.at);
        for (const { again } of shuffled) again();
        expect(answersOf(restarted)).toEqual(answersOf(resolver));
      }),
    );
  });

  describe('reads a name', () => {
    const cluster = () => {
      const resolver = new Resolver();
      for (const namespace of ['shop', 'mail']) {
        const delta = serviceDelta(namespace, 'cart');
        if (delta.kind === 'upsert') resolver.putService(delta.service);
      }
      return resolver;
    };
    const SHOP = 'kubernetes-service shop/cart';

    it.each([
      ['of the own namespace', 'cart', 'shop', SHOP],
      ['of the own namespace, whichever it is', 'cart', 'mail', 'kubernetes-service mail/cart'],
      ['without namespace, of nobody knows where', 'cart', '', 'nobody'],
      ['with a namespace', 'cart.shop', 'mail', SHOP],
      ['with a namespace, of nobody knows where', 'cart.shop', '', SHOP],
      ['of a Service', 'cart.shop.svc', 'mail', SHOP],
      ['in full', 'cart.shop.svc.cluster.local', 'mail', SHOP],
      ['of another domain, with its dot', 'cart.shop.svc.k8s.example.com.', 'mail', SHOP],
      ['of a pod of a headless Service', 'cart-0.cart.shop.svc.cluster.local', 'mail', SHOP],
      ['of a namespace without such a Service', 'cart.prod.svc.cluster.local', 'shop', 'nobody'],
      ['that is none of the cluster', 'cart.shop.example.com', 'shop', 'nobody'],
      ['that ends where a cluster begins', 'cart.shop.', 'shop', 'nobody'],
      ['that is empty', '', 'shop', 'nobody'],
    ])('%s', (_, host, home, node) => {
      expect(cluster().named(host, home)).toBe(node);
    });
  });
});
