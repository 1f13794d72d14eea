// SPDX-License-Identifier: Apache-2.0
/** Holds the values where the browser is set to refuse storage. */
const fallback = new Map<string, string>();

/** Reads a value that the tabs of this origin share. */
export const readStored = (name: string): string | null => {
  try {
    return fallback.get(name) ?? localStorage.getItem(name);
  } catch {
    return null;
  }
};

/** Stores a value for the tabs of this origin, or at least for this one. */
export const writeStored = (name: string, value: string): void => {
  try {
    localStorage.setItem(name, value);
  } catch {
    fallback.set(name, value);
  }
};
