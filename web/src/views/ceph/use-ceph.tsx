import { path } from '../../api';
import { useQueryParam } from '../../parts/query';
import { ToggleGroup, ToggleGroupItem } from '../../pf';
import { chooseSource, useSources } from './sources';
import { t } from './texts';

/** The cluster that the page is about, and a chooser if there are several. */
export function useCeph() {
  const [wanted, setWanted] = useQueryParam('storage');
  const sources = useSources();
  const { data: all = [] } = sources;
  const source = chooseSource(all, wanted);
  const chooser = all.length > 1 && (
    <ToggleGroup aria-label={t('cluster')}>
      {all.map((one) => (
        <ToggleGroupItem
          key={one.storages[0] ?? ''}
          text={one.own ? t('own') : one.storages[0]}
          isSelected={one === source}
          onChange={() => setWanted(one.own ? undefined : one.storages[0])}
        />
      ))}
    </ToggleGroup>
  );
  return { source, chooser, search: wanted && path`?storage=${wanted}` };
}
