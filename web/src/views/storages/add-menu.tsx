import { navigate } from 'wouter/use-browser-location';
import { path, useObstacle } from '../../api';
import { word } from '../../i18n/words';
import { ActionButton, Menu } from '../../parts/actions';
import { DropdownGroup, DropdownItem, DropdownList } from '../../pf';
import { MANAGE_STORAGES } from './actions';
import { typeLabel } from './model';
import { useStorageTypes } from './schema';
import { t, typeSummaries } from './texts';

const SHARED = ['lvm', 'iscsi', 'nfs', 'cifs', 'rbd', 'cephfs', 'glusterfs', 'zfs', 'multipath'];
const LOCAL = ['dir', 'lvmthin', 'zfspool'];

/** Mounted when the menu opens, so that the first page does without the schema. */
function Types() {
  const served = useStorageTypes().data?.filter(({ plugin }) => plugin);
  const others = served?.map(({ type }) => type).filter((type) => !typeSummaries.has(type)) ?? [];
  const groups = [
    [t('localTypes'), LOCAL],
    [t('sharedTypes'), SHARED],
    [t('otherTypes'), others],
  ] as const;

  function item(name: string) {
    const plugin = served?.find(({ type }) => type === name);
    const isMissing = served && !plugin;
    const summary = typeSummaries.has(name) ? typeSummaries(name) : plugin?.summary;
    return (
      <DropdownItem
        key={name}
        isAriaDisabled={isMissing}
        description={isMissing ? t('noPlugin') : summary}
        onClick={() => navigate(path`/storage/add/${name}`)}
      >
        {typeLabel(name)}
      </DropdownItem>
    );
  }

  return groups
    .filter(([, names]) => names.length > 0)
    .map(([label, names]) => (
      <DropdownGroup key={label} label={label} labelHeadingLevel="h2">
        <DropdownList aria-label={label}>{names.map(item)}</DropdownList>
      </DropdownGroup>
    ));
}

export function AddMenu() {
  const obstacle = useObstacle()(MANAGE_STORAGES);
  if (obstacle) return <ActionButton obstacle={obstacle}>{word('add')}</ActionButton>;
  return (
    <Menu toggle={{ variant: 'primary', children: word('add') }}>
      <Types />
    </Menu>
  );
}
