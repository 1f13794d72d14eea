// SPDX-License-Identifier: Apache-2.0

import { useState } from 'preact/hooks';
import type { ServiceMap } from '../../../model/service-map.ts';
import { counted, durationText } from '../../format.ts';
import { useNavigation } from '../../state/navigation.ts';
import { useView } from '../../state/use-view.ts';
import { Choices, Link } from '../../ui/link.tsx';
import { WithPart } from '../../ui/missing.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Search } from '../../ui/search.tsx';
import { ServiceGraph } from './graph.tsx';
import { isUnhealthy } from './labels.ts';
import { NodePanel } from './node-panel.tsx';
import { CallTable, ServiceTable } from './tables.tsx';
import { unhealthyPart } from './unhealthy-part.ts';

const SELECTIONS: Readonly<Record<ServiceMap['selection'], string>> = {
  all: '',
  unhealthy: ': the unhealthy part',
  focus: ': those around the one in focus',
  busiest: ': the busiest',
};

const VIEWS = [
  ['', 'Graph'],
  ['table', 'Table'],
] as const;

const Scope = ({ map, shown }: { map: ServiceMap; shown: ServiceMap }) => {
  const { params } = useNavigation().route;
  const hidden = map.nodes.length - shown.nodes.length;
  return (
    <p class="muted">
      Showing {shown.selection === 'all' ? '' : `${shown.nodes.length} of `}
      {counted(map.totalNodes, 'service')}
      {SELECTIONS[shown.selection]}. Rate, errors and 95th percentile latency cover the last{' '}
      {durationText(map.windowMs)}.{' '}
      {hidden > 0 && (
        <Link path={['map']} params={{ ...params, more: 'true' }}>
          Show {hidden} more
        </Link>
      )}
      {params['more'] && (
        <Link path={['map']} params={{ ...params, more: '' }}>
          Show fewer
        </Link>
      )}
      {params['focus'] && (
        <Link path={['map']} params={{ view: params['view'] }}>
          Clear the focus
        </Link>
      )}
    </p>
  );
};

const Drawing = ({ map }: { map: ServiceMap }) => {
  const { node, more } = useNavigation().route.params;
  // A failure that begins while the user studies a healthy map must not take its nodes away.
  const [openedUnhealthy] = useState(() => map.nodes.some(isUnhealthy));
  const shown = openedUnhealthy && !more ? unhealthyPart(map) : map;
  const selected = map.nodes.find(({ id }) => id === node);
  return (
    <>
      <Scope map={map} shown={shown} />
      <div class="map">
        <ServiceGraph map={shown} />
        {selected && <NodePanel node={selected} map={map} />}
      </div>
    </>
  );
};

const Content = ({ map }: { map: ServiceMap }) => {
  const { view, search } = useNavigation().route.params;
  if (search) return <ServiceTable map={map} />;
  if (view !== 'table') return <Drawing map={map} />;
  return (
    <>
      <ServiceTable map={map} />
      <CallTable map={map} />
    </>
  );
};

/** The unhealthy part of the service graph, as a drawing or as tables. */
export const MapScreen = () => {
  const { focus } = useNavigation().route.params;
  return (
    <Screen
      title="Service map"
      loaded={useView('map', { focus })}
      actions={
        <>
          <Search label="Find a service" />
          <Choices label="Presentation" param="view" choices={VIEWS} />
        </>
      }
    >
      {(view) => <WithPart part={view.map}>{(map) => <Content map={map} />}</WithPart>}
    </Screen>
  );
};
