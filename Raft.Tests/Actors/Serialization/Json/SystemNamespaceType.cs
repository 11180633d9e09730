namespace System.Billing;

/// <summary>An application's type whose namespace looks like one of .NET's.</summary>
internal sealed class SystemNamespaceType
{
    public int Total { get; private set; }

    public static SystemNamespaceType Of(int total) => new() { Total = total };
}
