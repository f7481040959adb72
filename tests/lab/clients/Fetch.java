// Prints the HTTPS page of each host in the arguments.
import java.io.IOException;
import java.net.URI;

class Fetch {
	public static void main(String[] hosts) {
		for (String host : hosts) {
			try (var page = URI.create("https://" + host).toURL().openStream()) {
				page.transferTo(System.out);
			} catch (IOException error) {
				System.out.println(error);
			}
		}
	}
}
