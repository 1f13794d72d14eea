// SPDX-License-Identifier: Apache-2.0

interface Labelled {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> | undefined };
}

/** Returns whether the chart has rendered a policy. Its next upgrade would undo a patch, or conflict with it. */
export const isRenderedByChart = ({ metadata }: Labelled): boolean =>
  metadata.labels?.['app.kubernetes.io/name'] === 'homeostat';
