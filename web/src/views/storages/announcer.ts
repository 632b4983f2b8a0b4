import { useEffect, useRef } from 'react';
import { announce } from '../../parts/announce';
import { useStorages } from './use-storages';

/** Tells screen readers when a storage changes its state. */
export function StorageAnnouncer() {
  const { storages } = useStorages();
  const known = useRef(new Map<string, string>());
  useEffect(() => {
    const labels = new Map(storages?.map(({ id, condition }) => [id, condition.label]));
    const changed = [...labels].filter(([id, label]) => (known.current.get(id) ?? label) !== label);
    if (changed.length > 0)
      announce(
        changed
          .slice(0, 3)
          .map(([id, label]) => `${id}: ${label}`)
          .join('. '),
      );
    known.current = labels;
  }, [storages]);
  return null;
}
