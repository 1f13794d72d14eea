// SPDX-License-Identifier: Apache-2.0
import { beforeAll, expect, it } from 'vitest';
import { readView } from '../../../src/console/screens.ts';
import type { AnyIncident } from '../../../src/console/views/objects.ts';
import { serviceMap } from '../../../src/console/views/service-map.ts';
import * as records from '../../fixtures/api/records.ts';
import { fixedReader, SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { Fleet, workloadOf } from '../../fixtures/console/fleet.ts';

const fleet = new Fleet(120, 1);
beforeAll(() => fleet.run(20, [100]));

const viewOf = (params = {}, of = fleet) =>
  readView('map', params, { reader: fixedReader([], of.reader()), settings: SETTINGS });

const mapOf = async (params = {}, of = fleet) => {
  const { value, missing } = (await viewOf(params, of)).map;
  if (value === undefined) throw new Error(missing.message);
  const ids = value.nodes.map(({ id }) => id);
  expect(value.edges.filter(({ from, to }) => !ids.includes(from) || !ids.includes(to))).toEqual(
    [],
  );
  return { ...value, names: value.nodes.map(({ name }) => name).toSorted() };
};

it('opens on the failing service and its callers, and links it to its workload', async () => {
  const map = await mapOf();
  expect(map).toMatchObject({ selection: 'unhealthy', totalNodes: 120 });
  expect(map.names).toEqual(['service-100', 'service-24', 'service-40']);
  expect(map.allNodes[0]).toMatchObject({
    health: 'critical',
    errorRatio: 1,
    workload: { namespace: 'team-0', kind: 'Deployment', name: 'service-100' },
    hiddenNeighbors: 0,
  });
  expect(map.nodes.find(({ name }) => name === 'service-24')?.hiddenNeighbors).toBeGreaterThan(0);
});

it('shows all neighbors of a focus', async () => {
  const focus = (await mapOf()).nodes.find(({ name }) => name === 'service-24')?.id;
  const { selection, nodes } = await mapOf({ focus });
  expect([selection, nodes.find(({ id }) => id === focus)?.hiddenNeighbors]).toEqual(['focus', 0]);
});

it('limits the map to a namespace and its neighbors', async () => {
  const { allNodes } = await mapOf({ namespace: 'team-19' });
  expect(allNodes.filter(({ namespace }) => namespace === 'team-19')).toHaveLength(6);
  expect(allNodes.length).toBeLessThan(40);
});

it('draws at most 50 nodes, and the same ones a moment later', async () => {
  const failing = Array.from({ length: 80 }, (_, index) => index);
  const broken = new Fleet(120, 1);
  broken.run(15, failing);
  const { names } = await mapOf({}, broken);
  expect(names).toHaveLength(50);
  broken.run(1, failing);
  expect((await mapOf({}, broken)).names).toEqual(names);
});

it("does not blame a database for the Incident of another team's database of the same name", () => {
  const workload = workloadOf(1);
  const service = { namespace: '', name: workload.name };
  const unknown = { p50: null, p95: null, p99: null };
  const edge = { client: 0, server: 1, connection: 'database', requests: 9, failed: 0 } as const;
  const graph = {
    sinceMs: 0,
    untilMs: 60_000,
    omittedEdges: 0,
    workloads: [{ service, workload }],
    nodes: [
      { ...service, kind: 'service', system: '' },
      { kind: 'database', namespace: '', name: 'postgres', system: 'postgresql' },
    ],
    edges: [{ ...edge, clientDuration: unknown, serverDuration: unknown }],
  } as unknown as Parameters<typeof serviceMap>[0]['graph'];
  const roleFor = (namespace: string) => {
    const diagnosis = { cause: { name: 'postgres' }, chain: [] };
    const status = { ...records.incidentStatus, state: 'Open', diagnosis };
    const incident = { ...records.incident, metadata: { name: 'slow', namespace }, status };
    const incidents = [incident as unknown as AnyIncident];
    const { nodes } = serviceMap({ graph, incidents, namespace: null, focus: null });
    return nodes.find(({ kind }) => kind === 'database')?.role;
  };
  expect([roleFor(workload.namespace), roleFor('other')]).toEqual(['rootCause', null]);
});

it('says that no spans arrive instead of drawing an empty map', async () => {
  expect((await viewOf({}, new Fleet(3, 1))).map.missing?.reason).toBe('NoTelemetry');
});
