//! A mistake in a security setting stops the start, unless no protection is lost by it.

use super::common::{Server, loaded};

const SASL: &str = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";

#[test]
fn a_bad_value_is_refused_as_a_line_and_as_a_flag() {
    for line in [
        "sessionRequireClientSASLAuth=yes",
        "sessionRequireClientSASLAuth=true # since the audit",
        "sessionRequireClientSASLAuth=",
        "admin.enableServer=no",
        "authProvider.1=SASLAuthenticationProvider",
        "enforce.auth.enabled=\"true\"",
        "admin.forceHttps=1",
        "audit.enable=on",
        "ssl.crl=ture",
        "ssl.clientAuth=required",
        "authProvider.1=org.apache.zookeeper.server.auth.SaslAuthenticationProvider",
    ] {
        let server = Server::new();
        for result in [server.load(line), server.load_with(&[&format!("-Dzookeeper.{line}")])] {
            let error = result.expect_err(line).to_string();
            assert!(error.contains(&format!("{line}: must be")), "{error}");
        }
    }
}

#[test]
fn a_name_without_effect_is_refused_with_the_right_one() {
    for (line, meant) in [
        ("sessionRequireClientSaslAuth=true", "sessionRequireClientSASLAuth"),
        ("requireClientSASLAuth=yes", "sessionRequireClientSASLAuth"),
        ("sessionRequireSASL=true", "sessionRequireClientSASLAuth"),
        ("requireClientSASL=true", "sessionRequireClientSASLAuth"),
        ("sessionRequiredClientSaslAuthentication=true", "sessionRequireClientSASLAuth"),
        ("- sessionRequireClientSASLAuth: true", "sessionRequireClientSASLAuth at the start"),
        ("export clientPortAddress=::1", "clientPortAddress at the start"),
        ("export clientPortAddress=2001:db8::5", "clientPortAddress at the start"),
        ("-Dorg.apache.zookeeper.audit.enable=true", "-Dzookeeper.audit.enable"),
        ("-Djava.security.login.config=/jaas", "-Djava.security.auth.login.config"),
        ("-Djava.security.auth.login.config.file=/jaas", "-Djava.security.auth.login.config"),
        ("enforce.auth.enable=true", "enforce.auth.enabled"),
        ("oxkeeper.tls.directory=/tls", "oxkeeper.tls.dir"),
        ("oxkeeper.tls.certificates=/tls", "oxkeeper.tls.dir"),
        ("zookeeper.oxkeeper.tls.dir=/tls", "oxkeeper.tls.dir"),
        ("oxkeeper.tls.folder=/tls", "oxkeeper.tls.dir"),
        ("tls.dir=/tls", "oxkeeper.tls.dir"),
        ("quorum.ssl.enabled=true", "sslQuorum"),
        ("clientSecurePort=2281", "secureClientPort"),
        ("sslClientPort=2281", "secureClientPort"),
        ("TLS_CLIENT_PORT=2281", "secureClientPort"),
        ("clientportssl=2281", "secureClientPort"),
        ("-Dzookeeper.ssl.port=2281", "secureClientPort"),
        ("quorum.useTLS=true", "sslQuorum"),
        ("sasl.required=true", "sessionRequireClientSASLAuth"),
        ("secureQuorum=true", "sslQuorum"),
        ("tls.truststore.path=/ca", "ssl.trustStore.location"),
        ("admin.https=true", "admin.forceHttps"),
        ("authenticationProvider.1=a.B", "authProvider.1"),
        ("admin.disabled=true", "admin.enableServer"),
        ("admin.requireTls=true", "admin.forceHttps"),
        ("admin.disableServer=true", "admin.enableServer"),
        ("client.bindAddress=10.0.0.1", "clientPortAddress"),
        ("authentication.required=true", "enforce.auth.enabled"),
        ("quorum.auth.serverNeedsSasl=true", "quorum.auth.serverRequireSasl"),
        ("admin.enabled=false", "admin.enableServer"),
        ("ssl.ciphers=TLS_AES_256_GCM_SHA384", "ssl.ciphersuites"),
        ("ssl.cipherSuites=TLS_AES_256_GCM_SHA384", "ssl.ciphersuites"),
        ("metricsProvider.httpsport=7001", "metricsProvider.httpsPort"),
        ("authprovider.kerberos=a.B", "authProvider.1"),
        ("authProvder.kerberos=a.B", "authProvider.1"),
        ("-Doxkeper.tls.dir=/tls", "-Dzookeeper.oxkeeper.tls.dir"),
        ("-Doxkeeper.sessionRequireClientSASLAuth=true", "-Dzookeeper.sessionRequire"),
        ("oxkeeper.enforce.auth.enabled=true", "enforce.auth.enabled"),
        ("enforce.authentication.enabled=true", "enforce.auth.enabled"),
        ("sessionRequireClientSASLAuthentication=true", "sessionRequireClientSASLAuth"),
        ("oxkeeper.console.mode=off", "oxkeeper.console?"),
        ("-Dadmin.superUserOnly=true", "-Dzookeeper.oxkeeper.admin.superUserOnly"),
        ("zookeeper.console=off", "oxkeeper.console?"),
        ("export audit.enable=true", "audit.enable at the start"),
        ("export audit.enable:true", "audit.enable at the start"),
        ("4lw.commands.whitelist=srvrsslQuorum=true", "sslQuorum at the start"),
        ("java.security.auth.login.config=/jaas", "-Djava.security.auth.login.config"),
        ("oxkeeper.tls.dir=/tls\noxkeeper.tls.mode=prefer\nportUnificaton=false", "portUnif"),
        ("-Doxkeeper.tls.dir=/tls", "-Dzookeeper.oxkeeper.tls.dir"),
        ("-DsessionRequireClientSASLAuth=true", "-Dzookeeper.sessionRequire"),
        ("-Dzookeper.audit.enable=true", "-Dzookeeper.audit.enable"),
        ("-Djava.security.auth.login.conf=/jaas", "-Djava.security.auth.login.config"),
        ("-Dzookeeper.sslQuorum=true", "sslQuorum in the configuration file"),
        ("-Dzookeeper.clientPortAddress=10.0.0.1", "clientPortAddress in the configuration"),
    ] {
        let result = if line.starts_with("-D") {
            Server::new()
                .load_raw("dataDir=%\nserver.1=zk1:2888:3888\nserver.2=zk2:2888:3888", &[line])
        } else {
            Server::new().load(line)
        };
        let error = result.expect_err(line).to_string();
        assert!(error.contains(&format!("Did you mean {meant}")), "{error}");
    }
}

#[test]
fn a_damaged_flag_is_refused() {
    let setting = "zookeeper.sessionRequireClientSASLAuth=true";
    let others = ["-Xmx1g-D", "-Dfile.encoding=UTF-8-D", "-Dzookeeper.snapCount=9-D"];
    for start in ["", "D", "\u{2013}D", "--D", "-d"].into_iter().chain(others) {
        let flag = format!("{start}{setting}");
        let error = Server::new().load_with(&[&flag]).expect_err(&flag).to_string();
        assert!(error.contains("Did you mean -Dzookeeper.sessionRequireClient"), "{error}");
    }
    let overridden = "-Dzookeeper.snapCount=9-Dzookeeper.audit.enable=true";
    let error = Server::new().load_raw("dataDir=%\nsnapCount=9", &[overridden]).unwrap_err();
    assert!(error.to_string().contains("Did you mean -Dzookeeper.audit.enable"), "{error}");
    let with_the_right_one = ["-Dzookeeper.audit.enable=true", "-dzookeeper.audit.enable=true"];
    loaded(Server::new().load_with(&with_the_right_one));
}

#[test]
fn a_flag_that_is_glued_to_any_option_is_refused() {
    let options = [
        "-Xmx1g",
        "-Dverbose",
        "-Dcolor=#fff",
        "-Dtwice=1",
        "-Djavax.net.ssl.keyStorePassword=hunter2",
        "-agentlib:probe=password=hunter2",
        "-javaagent:/jmx.jar=7000:/rules.yml",
    ];
    let names = ["zookeeper.audit.enable", "zookeeper.audit.enabled", "audit.enable"];
    for option in options {
        for glue in ["", ",", ";", "\"\"", "\\n", " "] {
            for flag in names.map(|name| format!("{option}{glue}-D{name}=true")) {
                let error = Server::new().load_with(&[&flag, "-Dtwice=2"]).expect_err(&flag);
                let text = error.to_string();
                assert_eq!(text.matches("mean -Dzookeeper.audit.enable").count(), 1, "{text}");
                assert!(!text.contains("hunter2"), "{text}");
            }
        }
    }
}

#[test]
fn a_security_setting_with_other_text_around_it_is_refused() {
    for flag in [
        &format!("-Dzookeeper.authProvider.1={SASL}-Xmx1g"),
        "-Dzookeeper.ensembleAuthName=prod,-Dpassword=hunter2",
        "-D\"zookeeper.audit.enable=true\"",
        "-Dzookeeper.audit.enable:true",
        "-Xmx1g-Dzookeeper.oxkeeper.tls.dir=/tls",
        "-Xmx1g-Doxkeeper.console=off",
        "-Xmx1g-Djava.security.auth.login.config=/jaas",
    ] {
        let error = Server::new().load_with(&[flag]).expect_err(flag).to_string();
        assert!(error.contains("security setting") && !error.contains("hunter2"), "{error}");
    }
    assert!(Server::new().load("vendor=a, sslClientPort=2281").is_err());
}

#[test]
fn what_guides_recommend_and_costs_no_protection_starts() {
    let lines = [
        "dataDir=%",
        &format!("authProvider.sasl={SASL}"),
        &format!("zookeeper.authProvider.1={SASL}"),
        "authProvider.2=",
        "requireClientAuthScheme=sasl",
        "jaasLoginRenew=3600000",
        "zookeeper.sasl.client=true",
        "zookeeper.set.acl=true",
        "zookeeper.allowSaslFailedClients=false",
        "quorum.auth.learner.loginContext=QuorumLearner",
        "quorum.auth.server.loginContext=QuorumServer",
        "skipACL=false",
        "admin.enableServer=True",
        "admin.snapshot.enabled=no",
        "admin.port=8081",
        "ssl.provider=JDK",
        "zookeeper.authProvider.3=org.apache.zookeeper.server.auth.DigestAuthenticationProvider",
        "admin.disableServer=false",
        "ssl.endpoint.identification.algorithm=HTTPS",
        "zookeeper.ssl.client.enable=true",
        "hbase.zookeeper.property.clientPort=2181",
        "hbase.zookeeper.quorum=secure-client-port:2181",
        "peerport=2888",
        "useMulti=true",
        "secure.client=true",
        "client.port=2181",
        "audit.enable=true",
        "ssl.client.enable=true",
        "ssl.enabled=true",
        "; sslQuorum=true",
        "//secureClientPort=2281",
        "oxkeeper.tls.enabled=false",
        "ssl.quorum.vendorEngine=native",
        "vendor=a # sslQuorum=true",
        "ssl.key.password=secret",
        "ssl.clientAuth=",
        "metricsProvider.port=7000",
        "clientPortBindAddress=0.0.0.0",
    ];
    let flags = [
        "-Dzookeeper.audit.enable=overridden",
        "-Dzookeeper.client.secure=true",
        "-Dzookeeper.reconfigEnabled=true",
        "-Dquorum.auth.enableSasl=true",
        "-Djavax.net.ssl.keyStore=/jmx.jks",
        "-Djava.security.krb5.debug=true",
        "-Doxkeeper.diagnose=false",
        "-Doxkeeper.jps=false",
        "-Dconsole=plain",
        "-Ddd.tags=env:prod,secureClientPort:2281",
        "-Dkafka.metrics.opts=ssl.protocol=TLSv1.2",
        "-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=*:8000",
        "-Xlog:gc*:file=/log/gc.log:time,tags:filecount=10",
        "-Djava.security.egd=file:/dev/./urandom",
        "-Dcom.sun.management.jmxremote.ssl.enabled.protocols=TLSv1.2",
        "-Dhttps.protocols=TLSv1.2",
    ];
    loaded(Server::new().load_raw(&lines.join("\n"), &flags));
    loaded(Server::new().load("oxkeeper.tls.dir=/tls\nzookeeper.sslQuorum=true"));
}

#[test]
fn all_mistakes_are_named_at_once_and_without_secrets() {
    let lines = "audit.enable=yes\nssl.keystore=hunter2\nsslQuorum=on\nreconfigEnabled=maybe\n\
                 oxkeeper.tls.mode=requird";
    let error = Server::new().load(lines).unwrap_err();
    assert_eq!(error.parts().len(), 5, "{error}");
    assert!(!error.to_string().contains("hunter2"), "{error}");
}

#[test]
fn a_value_that_asks_for_the_open_level_starts() {
    for value in ["no", "0", "false # off", "\"false\"", ""] {
        loaded(Server::new().load(&format!("audit.enable={value}")));
        loaded(Server::new().load_with(&[&format!("-Dzookeeper.fips-mode={value}")]));
    }
    loaded(Server::new().load("admin.enableServer=yes"));
}

#[test]
fn a_switch_without_an_equals_sign_is_refused() {
    assert!(Server::new().load("audit.enable").is_err());
    assert!(Server::new().load_with(&["-Dzookeeper.audit.enable"]).is_err());
}

#[test]
fn the_spelling_of_apaches_guide_starts_only_if_its_scheme_is_enforced_anyway() {
    let lines =
        format!("dataDir=%\nclientPort=2181\nauthProvider.1={SASL}\nenforce.auth.scheme=sasl\n");
    let error = Server::new().load(&lines).unwrap_err().to_string();
    assert!(error.contains("enforce.auth.schemes"), "{error}");
    Server::new().load(&format!("{lines}sessionRequireClientSASLAuth=true")).unwrap();
    let enforced = "enforce.auth.enabled=true\nenforce.auth.schemes=sasl\nrequireSasl=true";
    Server::new().load(&format!("{lines}{enforced}")).unwrap();
}

#[test]
fn a_login_class_of_the_site_is_refused() {
    for line in
        ["authProvider.1=com.example.Ldap", "authProvider.sasl=a.SASLAuthenticationProvider"]
    {
        let server = Server::new();
        for result in [server.load(line), server.load_with(&[&format!("-Dzookeeper.{line}")])] {
            let error = result.expect_err(line).to_string();
            assert!(error.contains(&format!("{line}: Oxkeeper cannot load")), "{error}");
        }
    }
}

#[test]
fn keys_of_kafka_and_of_the_client_start_beside_any_security_setting() {
    let own = "secureClientPort=2281\nssl.keyStore.location=/k.pem\nssl.clientAuth=none";
    let kafka = "ssl.client.enable=true ssl.client.auth=required ssl.keystore.location=/kafka.jks \
        ssl.keystore.password=a ssl.keystore.type=JKS ssl.key.password=a ssl.crl.enable=true \
        ssl.truststore.location=/t.jks ssl.truststore.password=a ssl.truststore.type=JKS \
        ssl.ocsp.enable=true ssl.protocol=TLSv1.2 ssl.enabled.protocols=TLSv1.2 set.acl=true \
        ssl.cipher.suites=TLS_AES_256_GCM_SHA384 ssl.endpoint.identification.algorithm=HTTPS \
        connect=zk:2181 connection.timeout.ms=1 session.timeout.ms=1 max.in.flight.requests=1 \
        ssl.provider=SunJSSE ssl.keymanager.algorithm=PKIX ssl.trustmanager.algorithm=PKIX \
        ssl.principal.mapping.rules=DEFAULT ssl.secure.random.implementation=SHA1PRNG \
        sasl.enabled.mechanisms=PLAIN sasl.mechanism=PLAIN sasl.mechanism.inter.broker.protocol=PLAIN \
        sasl.kerberos.service.name=kafka sasl.kerberos.principal.to.local.rules=DEFAULT \
        security.protocol=SSL security.inter.broker.protocol=SSL listeners=SSL://:9093 \
        authorizer.class.name=a.B allow.everyone.if.no.acl.found=false super.users=User:a \
        metadata.migration.enable=true sasl.login.class=a.B host.name=a port=9092";
    let client = "client.secure=true sasl.client=false sasl.clientconfig=Own sasl.client.username=zk \
        clientCnxnSocket=a.B ssl.hostnameVerification=true sasl.client.canonicalize.hostname=false \
        ssl.keyStore.location=/client.jks ssl.trustStore.location=/t.jks request.timeout=1 \
        ssl.client.keyStore.location=/client.jks disableAutoWatchReset=true";
    let mut refused = Vec::new();
    for line in kafka.split(' ').chain(client.split(' ')) {
        let server = Server::new();
        let flag = format!("-Dzookeeper.{line}");
        for result in [
            server.load(&format!("{line}\n{own}")),
            server.load(&format!("zookeeper.{line}\n{own}")),
            server.load_raw(&format!("dataDir=%\n{own}"), &[&flag]),
        ] {
            refused.extend(result.err().map(|error| error.to_string()));
        }
    }
    assert!(refused.is_empty(), "{refused:#?}");
}

#[test]
fn an_ignored_trust_store_is_not_replaced_by_the_folder() {
    for name in ["ssl.truststore.location", "zookeeper.ssl.trustStore.location"] {
        let result = Server::new().load(&format!("oxkeeper.tls.dir=/tls\n{name}=/own.pem"));
        let error = result.expect_err(name).to_string();
        assert!(error.contains("Did you mean ssl.trustStore.location"), "{error}");
    }
}

#[test]
fn a_misplaced_setting_is_refused_only_if_its_port_is_opened() {
    let server = Server::new();
    server.write("myid", "1");
    let single = "dataDir=%\ninitLimit=5\nsyncLimit=5\nserver.1=a:2888:3888";
    for (line, opens_port) in [
        ("sslQuorum=true", "server.2=b:2888:3888"),
        ("sslQuorum=true", "standaloneEnabled=false"),
        ("quorum.auth.enableSasl=true", "server.2=b:2888:3888"),
        ("ssl.cipherSuites=TLS_AES_256_GCM_SHA384", "secureClientPort=2281"),
    ] {
        let flag = format!("-Dzookeeper.{line}");
        loaded(server.load_raw(single, &[&flag]));
        server.load_raw(&format!("{single}\n{opens_port}"), &[&flag]).expect_err(line);
    }
    loaded(server.load_raw(&format!("{single}\nzookeeper.sslQuorum=true"), &[]));
}

#[test]
fn letter_case_changes_no_value_and_gives_up_no_protection_of_java() {
    let lines = "admin.enableServer=False\nleaderServes=NO\nrequireKerberosConfig=True\n\
                 enforce.auth.enabled=TRUE\nenforce.auth.schemes=Digest\nsecureClientPort=2281\n\
                 ssl.authProvider=X509\nskipACL=Yes\nforceSync=No\n\
                 kerberos.removeRealmFromPrincipal=True";
    let config = loaded(Server::new().load(lines));
    assert!(!config.admin.enabled && !config.ensemble.leader_serves);
    assert!(config.auth.sasl.require_kerberos_config);
    assert_eq!(config.auth.enforced_schemes.unwrap(), ["digest"]);
    assert!(!config.tree.skip_acl && config.storage.force_sync && !config.auth.sasl.remove_realm);
}
