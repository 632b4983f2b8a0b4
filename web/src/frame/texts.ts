import { catalogue } from '../i18n';

export const t = catalogue({
  views: ['Views', 'Ansichten', '视图', 'Розділи'],
  datacenter: ['Datacenter', 'Rechenzentrum', '数据中心', 'Датацентр'],
  skip: ['Skip to content', 'Zum Inhalt springen', '跳到内容', 'Перейти до вмісту'],
  darkTheme: ['Dark theme', 'Dunkles Design', '深色主题', 'Темна тема'],
  licences: ['Licences', 'Lizenzen', '许可证', 'Ліцензії'],
  logOut: ['Log out', 'Abmelden', '注销', 'Вийти'],
  quorate: [
    '{name}: {online} of {n} nodes, quorate',
    '{name}: {online} von {n} Knoten, beschlussfähig',
    '{name}：{online}/{n} 个节点，已达法定票数',
    '{name}: вузлів {online} з {n}, є кворум',
  ],
  inquorate: ['{name}: no quorum', '{name}: kein Quorum', '{name}：未达法定票数', '{name}: немає кворуму'],
  noQuorum: [
    'No quorum: {online} of {n} nodes. You can look, but not make changes.',
    'Kein Quorum: {online} von {n} Knoten. Ansehen ist möglich, Ändern nicht.',
    '未达法定票数：{online}/{n} 个节点。只能查看，不能更改。',
    'Немає кворуму: вузлів {online} з {n}. Можна переглядати, але не змінювати.',
  ],
  disconnected: [
    'No connection to {node} since {time}, trying again',
    'Seit {time} keine Verbindung zu {node}, neuer Versuch läuft',
    '自 {time} 起无法连接到 {node}，正在重试',
    'Немає з’єднання з {node} від {time}, триває повторна спроба',
  ],
  notFound: ['There is no such page', 'Diese Seite gibt es nicht', '页面不存在', 'Такої сторінки немає'],
  viewFailed: [
    'This view could not be shown',
    'Diese Ansicht konnte nicht angezeigt werden',
    '无法显示此视图',
    'Не вдалося показати цей розділ',
  ],
  reload: ['Reload the page', 'Seite neu laden', '重新加载页面', 'Перезавантажити сторінку'],

  find: ['Find', 'Suchen', '查找', 'Пошук'],
  findHint: [
    'Find a storage, volume, LUN or guest',
    'Speicher, Volume, LUN oder Gast suchen',
    '查找存储、卷、LUN 或客户机',
    'Знайти сховище, том, LUN або машину',
  ],
  nothingFound: ['Nothing found', 'Nichts gefunden', '未找到', 'Нічого не знайдено'],
  partlySearched: [
    'Only the first {n} storages were searched for volumes.',
    'Volumes wurden nur auf den ersten {n} Speichern gesucht.',
    '仅在前 {n} 个存储中查找了卷。',
    'Томи шукали лише в перших {n} сховищах.',
  ],

  keys: ['Keyboard shortcuts', 'Tastenkürzel', '键盘快捷键', 'Клавіатурні скорочення'],
  keyClose: [
    'Close a menu or dialog',
    'Menü oder Dialog schließen',
    '关闭菜单或对话框',
    'Закрити меню або діалог',
  ],
  keyOpen: ['On a name: open it', 'Auf einem Namen: öffnen', '在名称上：打开', 'На назві: відкрити'],
  keyDetails: [
    'On a name: show its details below',
    'Auf einem Namen: Details darunter zeigen',
    '在名称上：在下方显示详情',
    'На назві: показати подробиці нижче',
  ],
  keyMove: [
    'SAN: move between cells',
    'SAN: zwischen Zellen wechseln',
    'SAN：在单元格间移动',
    'SAN: перехід між клітинками',
  ],
  keyNext: [
    'SAN: go to the next problem',
    'SAN: zum nächsten Problem',
    'SAN：转到下一个问题',
    'SAN: до наступної проблеми',
  ],
  help: ['Help for this page', 'Hilfe zu dieser Seite', '本页帮助', 'Довідка до сторінки'],
  manual: ['Manual', 'Handbuch (englisch)', '手册（英文）', 'Посібник (англійською)'],
  notAllowed: [
    'You may not see this page',
    'Sie dürfen diese Seite nicht sehen',
    '您无权查看此页面',
    'Ви не маєте доступу до цієї сторінки',
  ],
});
