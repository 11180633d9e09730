using Raft.Actors.Protocol.Payloads;

namespace Raft.Tables.Transactions;

/// <summary>Runs the handler of a client's command.</summary>
internal class ApplicationCommand : TransactionBody
{
    public ApplicationCommand(OpenTransaction open)
        : base(open, TypedPayloads.TypeNameIn(open.Input.Command)) =>
        Context = new CommandContext(Transaction, Machine.Handlers, Input, null);

    public override object? Run() => RunHandler(Decode());

    protected object Decode() => Input.Decoded ?? Input.Codec.Decode(Input.Command)!;
}
