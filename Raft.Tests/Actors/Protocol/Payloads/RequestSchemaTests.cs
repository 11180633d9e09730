using Raft.Actors.Protocol.Payloads;

namespace Raft.Tests.Actors.Protocol.Payloads;

/// <summary>Tests requests between a caller and a server of different releases.</summary>
public sealed class RequestSchemaTests
{
    [PayloadName("Currency")]
    private enum Currency
    {
        Usd,
        Jpy,
    }

    [PayloadName("Currency")]
    private enum Inserted
    {
        Usd,
        Gbp,
        Jpy,
    }

    [Fact]
    public void Command_with_a_renumbered_enum_is_refused() =>
        Assert.Contains("'In.Jpy' is stored as 1, but is 2", Refuse<Pay<Inserted>>(new Pay<Currency>(Currency.Jpy)));

    [Fact]
    public void Query_whose_result_its_caller_would_misread_is_refused()
    {
        Assert.Contains("the caller's release would misread the result", Refuse<Get<Cents>>(new Get<Euros>()));
        Assert.Contains("'[].Jpy' is stored as 2, but is 1", Refuse<Get<List<Inserted>>>(new Get<List<Currency>>()));
    }

    [Fact]
    public void Added_property_of_a_result_is_accepted_in_both_directions()
    {
        Assert.IsType<Get<Noted>>(Send<Get<Noted>>(new Get<Euros>()));
        Assert.IsType<Get<Euros>>(Send<Get<Euros>>(new Get<Noted>()));
    }

    [Fact]
    public void Migrated_row_with_the_same_structure_is_refused()
    {
        var caller = CodecOf(typeof(Get<Euros[]>));
        var server = CodecOf(typeof(Get<Euros[]>));
        caller.DeclareRows([new RowVersion("Prices", typeof(Euros), 0)]);
        server.DeclareRows([new RowVersion("Prices", typeof(Euros), 1)]);

        var refused = Assert.Throws<PayloadException>(() => server.Decode(caller.EncodeRequest(new Get<Euros[]>())));

        Assert.Contains("last migration is 1 on the server, but 0 at the caller", refused.Message);
    }

    [Fact]
    public void Damaged_schema_is_accepted_or_refused_without_another_exception()
    {
        var codec = CodecOf(typeof(Get<Noted>));
        var payload = codec.EncodeRequest(new Get<Noted>());
        for (var i = RequestSchema.RemoveFrom(payload).Length; i < payload.Length; i++)
        {
            foreach (var value in new byte[] { 0, 1, 2, 4, 5, 0x7F, 0xFF })
            {
                var bytes = payload.Bytes.ToArray();
                bytes[i] = value;

                Assert.True(Record.Exception(() => codec.Decode(payload with { Bytes = bytes })) is null or PayloadException);
            }
        }
    }

    private static PayloadCodec CodecOf(Type request) => new(Contracts.WithResults([request]));

    private static object? Send<TServed>(object request) =>
        CodecOf(typeof(TServed)).Decode(CodecOf(request.GetType()).EncodeRequest(request));

    private static string Refuse<TServed>(object request) =>
        Assert.Throws<PayloadException>(() => Send<TServed>(request)).Message;

    private sealed record Pay<T>(T In) : IRaftCommand;

    private sealed record Get<T> : IRaftQuery<T>;

    [PayloadName("Product")]
    private sealed record Euros(decimal Price);

    [PayloadName("Product")]
    private sealed record Noted(decimal Price, string Note);

    [PayloadName("Product")]
    private sealed record Cents(long Value);
}
