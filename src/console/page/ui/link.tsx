// SPDX-License-Identifier: Apache-2.0
import type { ComponentChildren } from 'preact';
import type { WorkloadId } from '../../model/parts.ts';
import { useNavigation } from '../state/navigation.ts';
import { hrefOf, type Params, routeFrom, workloadPath } from '../state/route.ts';

interface LinkProps {
  path: readonly string[];
  params?: Params;
  class?: string;
  isCurrent?: boolean;
  children: ComponentChildren;
}

/** A link to a view of the console. */
export const Link = ({ path, params, isCurrent, ...rest }: LinkProps) => (
  <a
    href={hrefOf(routeFrom(useNavigation().route, path, params))}
    aria-current={isCurrent ? 'page' : undefined}
    {...rest}
  />
);

/** Links to a workload, as `namespace/name`. */
export const WorkloadLink = ({ workload }: { workload: WorkloadId }) => (
  <Link path={workloadPath(workload)} class="name">
    <span class="muted">{workload.namespace}/</span>
    {workload.name}
  </Link>
);

/** Switches a parameter of the current view between a few values; the empty value is the default. */
export const Choices = (props: {
  label: string;
  param: string;
  choices: readonly (readonly [value: string, text: string])[];
}) => {
  const { path, params } = useNavigation().route;
  return (
    <nav class="choices" aria-label={props.label}>
      {props.choices.map(([value, text]) => (
        <Link
          key={value}
          path={path}
          params={{ ...params, [props.param]: value }}
          isCurrent={(params[props.param] ?? '') === value}
        >
          {text}
        </Link>
      ))}
    </nav>
  );
};
