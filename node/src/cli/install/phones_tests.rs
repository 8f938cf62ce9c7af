use std::fs;
use std::path::PathBuf;

use fipple_base::testing::TestDirectory;

use super::*;

/// The parts of FreeSWITCH's configuration that are changed.
const STOCK: [(&str, &str); 7] = [
    ("freeswitch.xml", "<document/>\n"),
    (
        "vars.xml",
        "<include>\n<X-PRE-PROCESS cmd=\"set\" data=\"default_password=1234\"/>\n</include>\n",
    ),
    (
        "sip_profiles/internal.xml",
        "<settings>\n<param name=\"force-register-domain\" value=\"x\"/>\n</settings>\n",
    ),
    ("autoload_configs/sofia.conf.xml", "<global_settings>\n</global_settings>\n"),
    ("autoload_configs/modules.conf.xml", "<modules>\n</modules>\n"),
    ("autoload_configs/json_cdr.conf.xml", "<!-- <param name=\"url\" value=\"x\"/> -->\n"),
    ("autoload_configs/event_socket.conf.xml", "<param name=\"password\" value=\"a&amp;b\"/>\n"),
];

#[expect(clippy::disallowed_methods, reason = "the test plays the operator")]
fn write(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

/// All files below a folder, with their texts.
fn texts(folder: &Path) -> Vec<(PathBuf, String)> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut all: Vec<_> = entries
        .flat_map(|path| match path.is_dir() {
            true => texts(&path),
            false => vec![(path.clone(), read(&path).unwrap().unwrap())],
        })
        .collect();
    all.sort();
    all
}

#[test]
fn everything_is_installed_twice_and_removed() {
    let (directory, random) = (tempfile::tempdir().unwrap(), TestDirectory::new("install").host());
    let folders = Folders {
        conf: directory.path().join("conf"),
        scripts: directory.path().join("scripts"),
        modules: directory.path().join("none"),
    };
    for (name, text) in STOCK {
        write(&folders.conf.join(name), text);
    }
    let before = texts(&folders.conf);
    let nodes = ["http://127.0.0.1:8000".to_owned(), "https://other:8000/".to_owned()];
    let proxies = Some(&["192.0.2.9".parse().unwrap()][..]);
    let choices = Choices {
        name: "fs2",
        nodes: &nodes,
        emergency_gateway: Some("telco"),
        test_number: Some("922"),
        proxies,
    };
    let report = install(&folders, &choices, &*random.random).unwrap();
    assert!(report.iter().any(|line| line.contains("1000 to 1019")), "{report:#?}");

    let text = |name: &str| read(&folders.conf.join(name)).unwrap().unwrap();
    assert!(text(PROXIES).contains(r#"<param name="apply-proxy-acl" value="192.0.2.9/32"/>"#));
    let curl = text(NODES);
    assert_eq!(curl.matches("value=\"fs2:a&amp;b\"").count(), 2, "{curl}");
    assert!(curl.contains("\"https://other:8000/fetch\""), "{curl}");
    assert!(text(SITE).contains("fipple_emergency_gateway=telco\""));
    assert!(text(SITE).contains("fipple_emergency_test_number=922\""));
    assert!(!text("vars.xml").contains("1234"));

    // A second time, it changes nothing, and keeps what the operator has edited.
    let installed = texts(directory.path());
    let again = Choices { nodes: &[], emergency_gateway: None, ..choices };
    install(&folders, &again, &*random.random).unwrap();
    assert_eq!(texts(directory.path()), installed);

    write(&folders.conf.join(SITE), "edited\n");
    remove(&folders).unwrap();
    assert_eq!(text(SITE), "edited\n");
    let after = texts(&folders.conf);
    let others = after.iter().filter(|(path, _)| {
        !path.ends_with("site.xml") && !path.to_string_lossy().contains("vars.xml")
    });
    let expected = before.iter().filter(|(path, _)| !path.ends_with("vars.xml"));
    assert_eq!(others.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
    assert!(!text("vars.xml").contains("1234"), "nobody wants that password back");
    assert_eq!(texts(&folders.scripts), []);
}

#[test]
fn a_module_that_serves_something_else_is_left_alone() {
    assert!(is_in_use("  <param name=\"gateway-url\" value=\"http://crm/\"/>\n"));
    assert!(!is_in_use("<!--\n<param name=\"gateway-url\" value=\"http://crm/\"/>\n-->\n"));
    assert!(!is_in_use("<!-- fipple -->\n<param name=\"gateway-url\" value=\"http://x/\"/>\n"));
}

#[test]
fn the_packages_of_missing_modules_are_named() {
    let modules = tempfile::tempdir().unwrap();
    write(&modules.path().join("mod_lua.so"), "");
    let missing = missing_modules(modules.path(), "", &MODULES).unwrap();
    let command = "apt install freeswitch-mod-xml-curl freeswitch-mod-json-cdr\n";
    assert!(missing.contains(command), "{missing}");
    assert_eq!(missing_modules(Path::new(""), "", &MODULES), None);
}
