import java.net.Socket;

class Holder {
    public static void main(String[] arguments) throws Exception {
        Socket link = new Socket(arguments[0], 8413);
        link.setSoTimeout(2000);
        while (true) {
            link.getOutputStream().write("renew\n".getBytes());
            link.getInputStream().readNBytes(3);
            Thread.sleep(500);
            synchronized (link) {
                link.wait(500);
            }
        }
    }
}
