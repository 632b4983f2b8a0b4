import type { ReasonTexts } from '../reasons';

/** Invalid input. */
export const input: ReasonTexts = {
  PARAMETER_MISSING: ['diese Angabe ist erforderlich', '此项为必填项', 'це значення обов’язкове'],
  VALUE_EMPTY: ['der Wert darf nicht leer sein', '值不能为空', 'значення не може бути порожнім'],
  VALUE_TOO_LONG: [
    'höchstens {max} Bytes sind erlaubt',
    '最多 {max} 字节',
    'дозволено не більше {max} байтів',
  ],
  VALUE_TOO_SMALL: [
    'der Wert muss mindestens {min} sein',
    '值不能小于 {min}',
    'значення має бути не менше {min}',
  ],
  VALUE_TOO_LARGE: [
    'der Wert darf höchstens {max} sein',
    '值不能大于 {max}',
    'значення має бути не більше {max}',
  ],
  VALUE_INVALID: [
    "ungültiger Wert '{value}' für '{property}': {reason}",
    "'{property}' 的值 '{value}' 无效：{reason}",
    "неприпустиме значення '{value}' для '{property}': {reason}",
  ],
  EXPECTED_HOST: [
    'IP-Adresse oder DNS-Name erwartet',
    '应为 IP 地址或 DNS 名称',
    'очікується IP-адреса або DNS-ім’я',
  ],
  EXPECTED_HOST_PORT: [
    'HOST, HOST:PORT oder [IPv6]:PORT erwartet',
    '应为 HOST、HOST:PORT 或 [IPv6]:PORT',
    'очікується HOST, HOST:PORT або [IPv6]:PORT',
  ],
  EXPECTED_PATH: ['absoluter Pfad erwartet', '应为绝对路径', 'очікується абсолютний шлях'],
  EXPECTED_NUMBER: ['ganze Zahl erwartet', '应为整数', 'очікується ціле число'],
  EXPECTED_RANGE: [
    'Zahl von {min} bis {max} erwartet',
    '应为 {min} 到 {max} 之间的数',
    'очікується число від {min} до {max}',
  ],
  EXPECTED_ONE_OF: ['erwartet wird eines von: {text}', '应为以下之一：{text}', 'очікується одне з: {text}'],
  SIZE_INVALID: [
    "ungültige Größe '{value}': KiB oder eine Zahl mit M, G oder T angeben",
    "大小 '{value}' 无效：请用 KiB，或带 M、G、T 的数字",
    "неприпустимий розмір '{value}': вкажіть KiB або число з M, G чи T",
  ],
  NAME_INVALID: [
    "ungültiger Name '{value}': erlaubt sind Buchstaben, Ziffern, '_', '-' und '.', am Anfang aber nicht '-' oder '.'",
    "名称 '{value}' 无效：可用字母、数字、'_'、'-' 和 '.'，但不能以 '-' 或 '.' 开头",
    "неприпустима назва '{value}': дозволено літери, цифри, '_', '-' і '.', але не '-' чи '.' на початку",
  ],
  VMID_INVALID: [
    "ungültige VMID '{value}': erlaubt ist 100 bis 999999999",
    "VMID '{value}' 无效：范围为 100 到 999999999",
    "неприпустимий VMID '{value}': дозволено від 100 до 999999999",
  ],
  PATH_INVALID: [
    "ungültiger Pfad '{value}': erwartet wird '/', dann Buchstaben, Ziffern und '-', '_', '.', '@', '/'",
    "路径 '{value}' 无效：应以 '/' 开头，后接字母、数字及 '-'、'_'、'.'、'@'、'/'",
    "неприпустимий шлях '{value}': очікується '/', далі літери, цифри та '-', '_', '.', '@', '/'",
  ],
  PATH_TAKEN: [
    "Speicher '{storage}' legt denselben Inhalt schon in {value} ab",
    "存储 '{storage}' 已在 {value} 中存放相同内容",
    "сховище '{storage}' вже зберігає такий вміст у {value}",
  ],
  STORAGE_ID_INVALID: [
    "ungültige Speicher-ID '{value}': {reason}",
    "存储 ID '{value}' 无效：{reason}",
    "неприпустимий ID сховища '{value}': {reason}",
  ],
  STORAGE_ID_RULE: [
    "mindestens zwei Zeichen: Buchstaben, Ziffern, '-', '_' und '.', vorn ein Buchstabe, hinten Buchstabe oder Ziffer",
    "至少两个字符：字母、数字、'-'、'_' 和 '.'，以字母开头，以字母或数字结尾",
    "щонайменше два символи: літери, цифри, '-', '_' і '.'; на початку літера, у кінці літера або цифра",
  ],
  PROPERTY_MISSING: [
    "'{property}' fehlt: ein Speicher vom Typ '{type}' braucht diese Angabe",
    "缺少属性 '{property}'：'{type}' 类型的存储需要它",
    "бракує властивості '{property}': вона потрібна сховищу типу '{type}'",
  ],
  PROPERTY_UNKNOWN: [
    "der Speichertyp '{type}' hat keine Eigenschaft '{property}'",
    "存储类型 '{type}' 没有属性 '{property}'",
    "тип сховища '{type}' не має властивості '{property}'",
  ],
  PROPERTY_FIXED: [
    "'{property}' von Speicher '{storage}' ist nicht änderbar: Speicher entfernen und neu hinzufügen",
    "存储 '{storage}' 的属性 '{property}' 不可更改：请移除后重新添加",
    "властивість '{property}' сховища '{storage}' незмінна: вилучіть сховище й додайте знову",
  ],
  CONTENT_UNSUPPORTED: [
    "der Speichertyp '{type}' unterstützt den Inhalt '{content}' nicht",
    "存储类型 '{type}' 不支持内容 '{content}'",
    "тип сховища '{type}' не підтримує вміст '{content}'",
  ],
  CONTENT_NOT_ALLOWED: [
    "Speicher '{storage}' erlaubt den Inhalt '{content}' nicht",
    "存储 '{storage}' 不允许内容 '{content}'",
    "сховище '{storage}' не дозволяє вміст '{content}'",
  ],
  FORMAT_UNSUPPORTED: [
    "der Speichertyp '{type}' unterstützt das Format '{format}' nicht",
    "存储类型 '{type}' 不支持格式 '{format}'",
    "тип сховища '{type}' не підтримує формат '{format}'",
  ],
  EXTENSION_WRONG: [
    "die Dateiendung von '{value}' passt nicht zum Inhalt '{content}': erlaubt sind {text}",
    "'{value}' 的扩展名与内容 '{content}' 不符：请使用 {text}",
    "розширення файлу '{value}' не відповідає вмісту '{content}': використайте {text}",
  ],
};
