import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;

/** Reads lines of `API-KEY VERSION ERROR REQUEST` and prints Kafka's error response to each, in hexadecimal. */
public class ErrorResponses {
  public static void main(String[] words) throws Exception {
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      String[] asked = line.split(" ", 4);
      short version = Short.parseShort(asked[1]);
      ByteBuffer body = ByteBuffer.wrap(HexFormat.of().parseHex(asked[3]));
      ApiKeys api = ApiKeys.forId(Integer.parseInt(asked[0]));
      AbstractRequest request = AbstractRequest.parseRequest(api, version, new ByteBufferAccessor(body)).request;
      AbstractResponse answer = request.getErrorResponse(0, Errors.valueOf(asked[2]).exception());
      ByteBuffer written = MessageUtil.toByteBufferAccessor(answer.data(), version).buffer();
      byte[] bytes = new byte[written.remaining()];
      written.get(bytes);
      System.out.println(HexFormat.of().formatHex(bytes));
    }
  }
}
