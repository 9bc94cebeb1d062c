import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/** Prints "FILE true" for each client chain that Java's PKIX trust manager accepts under a CA. */
public class Judge {
    public static void main(String[] files) throws Exception {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        store.setCertificateEntry("ca", read(files[0])[0]);
        TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(store);
        X509TrustManager manager = (X509TrustManager) factory.getTrustManagers()[0];
        for (int at = 1; at < files.length; at++) {
            try {
                manager.checkClientTrusted(read(files[at]), "UNKNOWN");
                System.out.println(files[at] + " true");
            } catch (CertificateException refusal) {
                System.out.println(files[at] + " false " + refusal);
            }
        }
    }

    static X509Certificate[] read(String file) throws Exception {
        try (FileInputStream in = new FileInputStream(file)) {
            return CertificateFactory.getInstance("X.509").generateCertificates(in).toArray(new X509Certificate[0]);
        }
    }
}
