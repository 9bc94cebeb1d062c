import java.io.ByteArrayInputStream;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.security.KeyStore;
import java.security.cert.CRL;
import java.security.cert.CertPathValidator;
import java.security.cert.CertStore;
import java.security.cert.CertificateFactory;
import java.security.cert.CollectionCertStoreParameters;
import java.security.cert.PKIXBuilderParameters;
import java.security.cert.PKIXRevocationChecker;
import java.security.cert.X509CertSelector;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Date;
import java.util.EnumSet;
import java.util.List;
import javax.net.ssl.CertPathTrustManagerParameters;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/**
 * Usage: FILE SECONDS. Judges each line of the file at that time, and prints "accepted" or the
 * refusal. A line has the role, the chain, the trusted certificates and the revocation lists,
 * separated by semicolons.
 */
public class Verdicts {
    public static void main(String[] args) throws Exception {
        Date now = new Date(Long.parseLong(args[1]) * 1000);
        for (String line : Files.readAllLines(Paths.get(args[0]))) {
            try {
                judge(line.split(";", -1), now);
                System.out.println("accepted");
            } catch (Exception | StackOverflowError refusal) {
                // The JDK can recurse without end in search of another signer for a list.
                System.out.println(refusal.toString().replaceAll("\\s+", " "));
            }
        }
    }

    static void judge(String[] fields, Date now) throws Exception {
        CertificateFactory factory = CertificateFactory.getInstance("X.509");
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        for (ByteArrayInputStream der : decode(fields[2])) {
            try {
                store.setCertificateEntry("ca" + store.size(), factory.generateCertificate(der));
            } catch (java.security.cert.CertificateException unreadable) {
                // ZooKeeper would not start. The question here is whether the entry grants trust.
            }
        }
        PKIXBuilderParameters parameters = new PKIXBuilderParameters(store, new X509CertSelector());
        parameters.setDate(now);
        List<CRL> lists = new ArrayList<>();
        for (ByteArrayInputStream der : decode(fields[3])) {
            lists.add(factory.generateCRL(der));
        }
        parameters.setRevocationEnabled(false);
        if (!lists.isEmpty()) {
            // The options are ZooKeeper's for ssl.crl. The lists stand in for those it downloads.
            PKIXRevocationChecker checker =
                (PKIXRevocationChecker) CertPathValidator.getInstance("PKIX").getRevocationChecker();
            checker.setOptions(EnumSet.of(
                PKIXRevocationChecker.Option.PREFER_CRLS, PKIXRevocationChecker.Option.NO_FALLBACK));
            parameters.addCertPathChecker(checker);
            parameters.addCertStore(CertStore.getInstance("Collection", new CollectionCertStoreParameters(lists)));
        }
        TrustManagerFactory managers = TrustManagerFactory.getInstance("PKIX");
        managers.init(new CertPathTrustManagerParameters(parameters));
        X509TrustManager manager = (X509TrustManager) managers.getTrustManagers()[0];
        List<X509Certificate> sent = new ArrayList<>();
        for (ByteArrayInputStream der : decode(fields[1])) {
            sent.add((X509Certificate) factory.generateCertificate(der));
        }
        X509Certificate[] chain = sent.toArray(new X509Certificate[0]);
        if (fields[0].equals("server")) {
            manager.checkServerTrusted(chain, "UNKNOWN");
        } else {
            manager.checkClientTrusted(chain, "UNKNOWN");
        }
    }

    static List<ByteArrayInputStream> decode(String field) {
        List<ByteArrayInputStream> all = new ArrayList<>();
        for (String text : field.split(",")) {
            if (!text.isEmpty()) {
                all.add(new ByteArrayInputStream(Base64.getDecoder().decode(text)));
            }
        }
        return all;
    }
}
