// SPDX-License-Identifier: Apache-2.0
import { useNavigation } from '../state/navigation.ts';

/** A field for the `search` parameter of the current view. */
export const Search = ({ label }: { label: string }) => {
  const { route, setParams } = useNavigation();
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      maxLength={200}
      value={route.params['search'] ?? ''}
      onInput={(event) => setParams({ search: event.currentTarget.value })}
    />
  );
};
